package main

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/cmd/partload/load/store"
)

// detectTimeout limits the wait for an endpoint to show its API.
const detectTimeout = 5 * time.Second

// readEnvironment completes the target. AWS variables are often set for another store, so they do
// not affect a run that has its key and its endpoints without them.
func (o *options) readEnvironment(f *pflag.FlagSet, e env) error {
	fromAWS, err := e.credential(&o.Config)
	if o.ownCluster() {
		return nil // the cluster usually has its own key, and findCluster reports a missing one
	}
	if endpoint := cmp.Or(e.getenv("AWS_ENDPOINT_URL_S3"), e.getenv("AWS_ENDPOINT_URL")); endpoint != "" && !f.Changed("endpoint") {
		o.Endpoints, fromAWS = []string{endpoint}, true
	}
	if fromAWS && !f.Changed("region") {
		o.Region = cmp.Or(e.getenv("AWS_REGION"), e.getenv("AWS_DEFAULT_REGION"), o.Region)
	}
	if fromAWS && !f.Changed("api") {
		o.Dialect = "s3" // unless the endpoints show otherwise
	}
	return err
}

// checkForAnyAPI reports mistakes unless the options are valid for one of the APIs.
func (o *options) checkForAnyAPI() error {
	qingstor, s3 := o.Config, o.Config
	qingstor.Dialect, s3.Dialect = "qingstor", "s3"
	if qingstor.Check() == nil {
		return nil
	}
	return s3.Check()
}

// detectAPI sets the API to that of the endpoints, if their responses show it. Its requests count
// towards --max-requests.
func (o *options) detectAPI(ctx context.Context) error {
	if o.MaxRequests <= int64(len(o.Endpoints)) {
		return nil
	}
	o.probes = int64(len(o.Endpoints))
	o.MaxRequests -= o.probes
	ctx, cancel := context.WithTimeout(ctx, min(detectTimeout, o.Timeout))
	defer cancel()
	dialect, err := store.DetectDialect(ctx, o.Endpoints, o.Bucket, o.Prefix)
	o.Dialect = cmp.Or(dialect, o.Dialect)
	return err
}
