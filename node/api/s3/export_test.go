package s3

import "github.com/partstore/partstore/node/auth/policy"

// Route is a row of the route table.
type Route struct {
	Op, Method, Params string
	Bucket, Object     bool // that it is about
	Built              bool
	Signed             bool              // nobody else may
	Fixed              bool              // it is about a setting that cannot be changed
	Actions            []policy.S3Action `json:"-"`
}

// Routes returns the route table.
func Routes() (all []Route) {
	for _, r := range routes {
		_, isFixed := fixed[r.params]
		names := r.names
		switch r.op { // authorized once the body is read
		case "PostObject":
			names = policy.S3(policy.S3PutObject)
		case "DeleteObjects":
			names = policy.S3(policy.S3DeleteObject)
		}
		all = append(all, Route{r.op, r.method, r.params, r.level >= bucketLevel, r.level == objectLevel, r.serve != nil, r.action != policy.Public, isFixed, names.List()})
	}
	return all
}
