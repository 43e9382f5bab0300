package admin

import "github.com/partstore/partstore/metadata"

// Website describes how a bucket is served as a website.
type Website struct {
	Bucket      string `json:"bucket"`
	Enabled     bool   `json:"enabled"` // the bucket has a website configuration
	Public      bool   `json:"public"`  // its policy gives anonymous clients access
	Index       string `json:"index,omitempty"`
	Error       string `json:"error,omitempty"`
	SPA         bool   `json:"spa"`
	Rules       int    `json:"rules"`                  // other routing rules
	RedirectAll string `json:"redirect_all,omitempty"` // the host that gets all requests
	URL         string `json:"url,omitempty"`          // absent if the node's website listener is off
}

// WebsiteChange publishes a bucket. A nil field keeps its value.
type WebsiteChange struct {
	Bucket string  `json:"bucket"`
	Index  *string `json:"index,omitempty"`
	Error  *string `json:"error,omitempty"` // "" removes the error document
	SPA    *bool   `json:"spa,omitempty"`
}

// The routes that show, publish and unpublish the website of a bucket.
var (
	ShowWebsite      = shows[string, Website]("GET /v1/bucket/website").parameter("bucket,required")
	PublishWebsite   = changes[WebsiteChange, Website]("POST /v1/bucket/website", metadata.EventSettings, "publish website")
	UnpublishWebsite = changes[string, Website]("DELETE /v1/bucket/website", metadata.EventSettings, "unpublish website", "bucket").parameter("bucket,required")
)
