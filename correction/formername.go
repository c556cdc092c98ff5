package correction

import (
	"slices"
	"strings"
)

// FormerName is what an earlier release called a model whose name it derived from a cloud's model ID, such as v3.2
// for deepseek.v3.2. Stored corrections have that name, so it keeps matching. The fields mean the same as in Request.
type FormerName struct {
	Model       string `json:"model"`
	Version     string `json:"version,omitempty"`
	BaseVersion string `json:"base_version,omitempty"`
}

// AtVersion returns the former name of a version that the configuration names. It returns nil if f is nil.
func (f *FormerName) AtVersion(version string) *FormerName {
	if f == nil {
		return nil
	}
	return &FormerName{Model: f.Model, Version: version}
}

// hasFormerName reports whether a condition on models or versions lists a former name.
func (c *cond) hasFormerName(f *FormerName) bool {
	if c.dim == dimModel {
		return c.has(f.Model) || c.has(f.BaseVersion)
	}
	return c.has(f.Version) || c.has(f.BaseVersion)
}

// underFormerName returns the query as an earlier release saw it, if one of c's expressions has a former name of the
// query's model. Otherwise it returns q. An expression cannot be given both names, because it may negate one.
func (q *query) underFormerName(c *Correction) *query {
	former := q.r.Former
	current := []string{"", q.r.Model, q.r.Version}
	hasFormerName := func(expression string) bool {
		return slices.ContainsFunc([]string{former.Model, former.Version, former.BaseVersion}, func(name string) bool {
			isQuoted := strings.Contains(expression, `"`+name+`"`) || strings.Contains(expression, "'"+name+"'")
			return isQuoted && !slices.Contains(current, name)
		})
	}
	found := hasFormerName(c.Scope.When)
	for _, except := range c.Except.Alternatives() {
		found = found || hasFormerName(except.When)
	}
	if !found {
		return q
	}
	request := *q.r
	request.Model = former.Model
	request.Version = former.Version
	renamed := *q
	renamed.r = &request
	return &renamed
}
