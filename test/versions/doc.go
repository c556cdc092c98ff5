// Package versions tests what operators and callers get when a version that has failed an eval can be served. Its tests
// run whole installations in virtual time.
package versions
