// Package miniopolicy supplies the policies that MinIO defines in its program and does not store in a volume.
// They are written from MinIO's public documentation and from what "mc admin policy info" shows.
package miniopolicy

import "encoding/json"

// BuiltIn returns a new map of the policy documents, in MinIO's dialect and by MinIO's names.
// A stored policy with the same name replaces the built-in one.
func BuiltIn() map[string]json.RawMessage {
	allowOnAll := func(actions string) string {
		return `{"Effect":"Allow","Action":[` + actions + `],"Resource":["arn:aws:s3:::*"]}`
	}
	document := func(statements string) json.RawMessage {
		return json.RawMessage(`{"Version":"2012-10-17","Statement":[` + statements + `]}`)
	}
	return map[string]json.RawMessage{
		"readonly":  document(allowOnAll(`"s3:GetBucketLocation","s3:GetObject"`)),
		"readwrite": document(allowOnAll(`"s3:*"`)),
		"writeonly": document(allowOnAll(`"s3:PutObject"`)),
		"diagnostics": document(allowOnAll(`"admin:BandwidthMonitor","admin:ConsoleLog","admin:OBDInfo","admin:Profiling",` +
			`"admin:Prometheus","admin:ServerInfo","admin:ServerTrace","admin:TopLocksInfo"`)),
		"consoleAdmin": document(`{"Effect":"Allow","Action":["admin:*"]},{"Effect":"Allow","Action":["kms:*"]},` + allowOnAll(`"s3:*"`)),
	}
}
