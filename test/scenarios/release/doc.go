// Package release takes bad releases from their alert to their rollback, and checks that other changes alert nobody.
// It has only tests, which run three gateways in memory and in virtual time, at one request a second.
package release
