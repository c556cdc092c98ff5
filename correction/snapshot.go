package correction

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// snapshotOf returns the listed model of which name is a snapshot, or "". A snapshot's name is
// the model's name with -latest, or with a dash or an at sign and a suffix that isSnapshot
// accepts. The model's own name may end in digits, so the longest listed name counts.
func snapshotOf(name string, listed ListedName) string {
	is := func(model string) bool {
		yes, derivative := listed(model)
		return yes && !derivative
	}
	if model, ok := strings.CutSuffix(name, latest); ok && is(model) {
		return model
	}
	for i := len(name) - 1; i > 0 && len(name)-i <= 11; i-- {
		if c := name[i]; (c == '-' || c == '@') && isSnapshot(name[i+1:]) && is(name[:i]) {
			return name[:i]
		}
	}
	return ""
}

// snapshot matches what providers append to a model's name for one version of it: a date
// (2026-10-01, 20261001, 2026-10, 202610, 261001, 10-2026, 10-01, 1001, 2610) or a release
// number (001).
const snapshot = inMonth + "-?" + onDay + "|" + inYear + "-?" + inMonth + "(?:-?" + onDay + ")?|[23][0-9]" + inMonth + "(?:" + onDay + ")?|" + inMonth + "-" + inYear + "|0[0-9]{2}"

const (
	inYear  = "20[23][0-9]"
	inMonth = "(?:0[1-9]|1[0-2])"
	onDay   = "(?:0[1-9]|[12][0-9]|3[01])"
)

var snapshots = regexp.MustCompile("^(?:" + snapshot + ")$")

func isSnapshot(s string) bool {
	return len(s) >= 3 && len(s) <= 10 && s[0] <= '3' && snapshots.MatchString(s)
}

// Release 0.1 took any digits and dashes after a model's name for a date, so that claude-4-5-20261001 was a version
// of claude-4. What operators stopped there by such a name stays stopped.

// formerly reports whether that release took name for a version of model and this one does not.
func formerly(name, model string) bool {
	if made, tuned := strings.CutPrefix(name, "ft:"); tuned {
		name, _, _ = strings.Cut(made, ":")
	}
	rest, ok := strings.CutPrefix(name, model)
	return ok && isFormer(rest)
}

// isFormer is formerly for the part after the model's name.
func isFormer(rest string) bool {
	if len(rest) < 4 || len(rest) > 11 || rest[0] != '-' && rest[0] != '@' {
		return false
	}
	rest = rest[1:]
	return rest[0] != '-' && rest[len(rest)-1] != '-' && strings.Trim(rest, "0123456789-") == "" && !isSnapshot(rest)
}

// withFormer returns the models together with those versions in the scope that now count as
// models of their own.
func (s *Scope) withFormer(models []string) []string {
	out := models
	for _, m := range models {
		for _, v := range s.versionsOf(m) {
			if formerly(v, m) && !slices.Contains(out, v) {
				out = append(slices.Clip(out), v)
			}
		}
	}
	return out
}

// versionsOf returns the versions of a model that a scope names: in its own list, or in the
// expression that nameModels writes for several models.
func (s *Scope) versionsOf(model string) []string {
	if s.When == "" {
		return s.Versions
	}
	_, list, found := strings.Cut(s.When, "(model != "+strconv.Quote(model)+" || version in [")
	versions := slices.Clip(s.Versions)
	for found && list != "" {
		quoted, err := strconv.QuotedPrefix(list)
		if err != nil {
			break
		}
		if v, err := strconv.Unquote(quoted); err == nil {
			versions = append(versions, v)
		}
		list, found = strings.CutPrefix(list[len(quoted):], ", ")
	}
	return versions
}
