package console

import (
	"net/url"

	"andon/correction"
)

// stopAbout returns the address of the form for these models and callers. If they do not fit into an
// address, it names none of them, because the rest alone would be a wider scope.
func stopAbout(q url.Values, models, orgs, users, keys []string) string {
	if max(len(models), len(orgs), len(users), len(keys)) <= 20 {
		q["model"], q["org"], q["user"], q["key"] = models, orgs, users, keys
	}
	return "/stop?" + q.Encode()
}

// everybody reports whether a correction names no callers.
func everybody(c *correction.Correction) bool { return c.Scope.HasOnly(correction.TargetDims) }
