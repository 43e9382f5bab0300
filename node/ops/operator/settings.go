package operator

import "github.com/partstore/partstore/node/admin"

// ListSettingsEndpoint serves admin.ListSettings.
func (o *Operator) ListSettingsEndpoint() admin.Binding {
	return admin.ListSettings.Handle(o.open.ClusterConfig.List)
}

// ChangeSettingsEndpoint serves admin.ChangeSettings.
func (o *Operator) ChangeSettingsEndpoint() admin.Binding {
	return admin.ChangeSettings.Handle(o.open.ClusterConfig.Change)
}
