package admin

// The endpoints that examine the source of a migration, and change nothing.
var (
	// SourceBuckets lists the buckets of a target that stands for a whole store.
	SourceBuckets = reveals[string, []string]("GET /v1/migration/buckets").parameter("from,required")
	// PlanMigration fails if the start of the migration would.
	PlanMigration = reveals[MigrationStart, MigrationPlan]("GET /v1/migration/plan")
)

// MigrationPlan says what a migration would do with the settings of its source.
type MigrationPlan struct {
	Copied    []string `json:"settings_copied"`
	NotCopied []string `json:"settings_not_copied"`
	Warnings  []string `json:"warnings,omitempty"`
}
