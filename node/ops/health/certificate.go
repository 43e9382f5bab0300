package health

import (
	"slices"

	"github.com/partstore/partstore/node/admin"
)

func invalidCertificates(u *admin.Upkeep) admin.Lapses {
	return slices.Concat(u.CertificatesExpired, u.CertificatesEarly)
}
