// Package outages tests known kinds of outages and failovers on a whole installation, in virtual time. Each test checks
// what Andon says against what callers get. Package scenarios looks for the kinds that are not known yet.
package outages
