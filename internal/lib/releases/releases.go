// Package releases lists the earlier releases, against which tests check the compatibility promises. Only tests
// import it. CONTRIBUTING.md explains how to add a release.
package releases

// Release is an earlier release of Andon.
type Release struct {
	Name       string // The manual uses this name.
	Commit     string
	PostgreSQL bool // It can store its data in PostgreSQL.
	EntryTypes int  // Its sample ledgers in internal/control/testdata have at least this many types of entries.
}

// All has every release, oldest first.
var All = []Release{
	{Name: "0.1", Commit: "4d5ee7b", EntryTypes: 140},
	{Name: "0.2", Commit: "f3384aa4", EntryTypes: 176},
	{Name: "0.3", Commit: "10272234", EntryTypes: 206, PostgreSQL: true},
	{Name: "0.4", Commit: "344610f8", EntryTypes: 238, PostgreSQL: true},
	{Name: "0.5", Commit: "4eb5cffc", EntryTypes: 285, PostgreSQL: true},
	{Name: "0.6", Commit: "41fde828d", EntryTypes: 300, PostgreSQL: true},
	{Name: "0.7", Commit: "22512c149", EntryTypes: 301, PostgreSQL: true},
}

// Latest returns the last release, whose manual says what must keep working.
func Latest() Release { return All[len(All)-1] }
