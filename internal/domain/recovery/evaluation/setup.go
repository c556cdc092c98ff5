package evaluation

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// sourceChanged is why a result is out of date once gateways send its version's requests elsewhere.
const sourceChanged = "the version's upstream or upstream_model changed"

// ByOwnName is api.EvaluationSetup.Sources for a snapshot that is not configured. It differs from every configured
// source, so the pass does not carry over to an entry that gets the snapshot's label but still requests an alias.
const ByOwnName = "snapshot"

// JoinSources returns api.EvaluationSetup.Sources for a version, from the gateways' reports of its model.
func JoinSources(reports []order.ModelNames, version string) string {
	var gateways []string
	for _, model := range reports {
		var ids []string // The first is where requests go.
		for _, source := range model.Sources {
			if cmp.Or(source.Version, model.Current) == version {
				ids = append(ids, source.ID)
			}
		}
		if len(ids) > 0 {
			gateways = append(gateways, strings.Join(ids, "+"))
		}
	}
	return strings.Join(slicesx.SortUnique(gateways), ",")
}

// explainOtherSource says why callers' requests do not go where a run has sent its own. It returns "" if they do, or if
// an earlier release has left that unknown.
func explainOtherSource(tested, now api.EvaluationSetup) string {
	if tested.Sources == "" || now.Sources == "" {
		return ""
	}
	isSeparator := func(r rune) bool { return r == ',' || r == '+' }
	fix := strings.FieldsFunc(tested.Sources, isSeparator)
	old := strings.FieldsFunc(tested.OldSources, isSeparator)
	for gateway := range strings.SplitSeq(now.Sources, ",") {
		ids := strings.Split(gateway, "+")
		if slices.Contains(old, ids[0]) && !slices.Contains(fix, ids[0]) {
			return "gateways still request the provider's name that reproduced the incident"
		}
		if !slicesx.Overlap(ids, fix) {
			return sourceChanged
		}
	}
	return ""
}

// describeChange says why a result does not apply to a version with a setup. It returns "" if it does.
func describeChange(r *api.EvaluationResult, version string, now api.EvaluationSetup) string {
	was := r.Setup
	var parts []string
	compare := func(what, before, after string) {
		if before != after {
			parts = append(parts, what+" changed from "+cmp.Or(before, "none")+" to "+cmp.Or(after, "none"))
		}
	}
	if r.FixVersion != version {
		compare("the model version", r.FixVersion, version)
	} else if why := explainOtherSource(was, now); why != "" {
		parts = append(parts, why)
	} else if r.State != Passed && r.Fix.OtherVersion > 0 && was.Sources != now.Sources && now.Sources != "" { // Its requests were misrouted.
		parts = append(parts, sourceChanged)
	} else if r.State == Unknown { // The deployment may have removed what kept the run from a verdict.
		compare("the model version", was.Version, now.Version)
	}
	if now.MovedTo != "" {
		parts = append(parts, "the provider now responds with version "+now.MovedTo)
	}
	compare("the filters", was.Filters, now.Filters)
	if was.Fallback != now.Fallback {
		compare("the fallback model", was.Fallback, now.Fallback)
	} else {
		compare("the fallback model", was.FallbackVersion, now.FallbackVersion)
	}
	if !was.OldServed && now.OldServed {
		parts = append(parts, "the old version is served again")
	}
	return strings.Join(parts, ", and ")
}

// FindPassBehindAlias returns a version's pass if its only doubt is that gateways request the version by the name that
// reproduced the incident, and the provider's responses tell the two versions apart. Otherwise it returns nil.
func (c *Case) FindPassBehindAlias(version string, now api.EvaluationSetup) *api.EvaluationResult {
	pass := c.FindPass(version)
	if pass == nil || len(pass.Fix.ServedAs) == 0 || slicesx.Overlap(pass.Fix.ServedAs, pass.Old.ServedAs) {
		return nil
	}
	withoutAlias := *pass
	withoutAlias.Setup.OldSources = ""
	if describeChange(pass, version, now) == "" || describeChange(&withoutAlias, version, now) != "" {
		return nil
	}
	return pass
}

// Names interprets the model names in a provider's responses. The zero value knows no versions.
type Names struct {
	Model order.ModelNames
	Known []string // versions that are configured, or that an eval has a result for
}

// IsVersion reports whether a name says anything about the version, which the model's own names do not.
func (n *Names) IsVersion(name string) bool {
	return name != "" && name != n.Model.Name && !slices.Contains(n.Model.Aliases, name)
}

// FindVersion returns the known version that a name stands for, or "".
func (n *Names) FindVersion(name string) string {
	if version := n.Model.Versions[name]; version != "" {
		return version
	}
	withoutPath := name[strings.LastIndex(name, "/")+1:]
	for _, version := range n.Known {
		if strings.EqualFold(version, name) || strings.EqualFold(version, withoutPath) {
			return version
		}
	}
	return ""
}

// Contradicts reports whether a response with a name comes from another version than the one that has passed.
func (n *Names) Contradicts(pass *api.EvaluationResult, name string) bool {
	if !n.IsVersion(name) || slices.Contains(pass.Fix.ServedAs, name) {
		return false
	}
	if version := n.FindVersion(name); version != "" {
		return version != pass.FixVersion
	}
	return pass.Setup.Sources != "" || len(pass.Fix.ServedAs) > 0 // Release 0.5 stored neither.
}
