// Package releases lists the earlier releases, against which tests check the compatibility promises. Only tests
// import it. CONTRIBUTING.md explains how to add a release.
package releases

// Release is an earlier release of Andon.
type Release struct {
	Commit     string
	PostgreSQL bool // It can store its data in PostgreSQL.
	EntryTypes int  // Its sample ledgers in internal/control/testdata have at least this many types of entries.
}

// All has every release, oldest first.
var All = []Release{
	{Commit: "4d5ee7b", EntryTypes: 140},
	{Commit: "f3384aa4", EntryTypes: 176},
	{Commit: "10272234", EntryTypes: 206, PostgreSQL: true},
}
