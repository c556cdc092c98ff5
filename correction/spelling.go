package correction

import (
	"slices"
	"strings"
)

// Providers accept several names for one version of a model: big-2026-11-01, big@20261101,
// big-1101. A restriction on a version applies to all its names.

// spellings returns the versions together with the other names of those that have a date.
func spellings(versions []string) []string {
	out := versions
	for _, v := range versions {
		for _, other := range otherSpellings(v) {
			if !slices.Contains(out, other) {
				out = append(slices.Clip(out), other)
			}
		}
	}
	return out
}

// datedNames returns all names of versions, and those that names of their model make with the
// dates in dated.
func datedNames(names, versions, dated []string) []string {
	out := versions
	for _, v := range dated {
		date := dateOf(v)
		for _, n := range names {
			if name := n + "-" + date; date != "" && !slices.Contains(out, name) {
				out = append(slices.Clip(out), name)
			}
		}
	}
	return spellings(out)
}

// otherSpellings returns the other names of a version with a date; none for other versions.
func otherSpellings(version string) (out []string) {
	date := dateOf(version)
	model := strings.TrimSuffix(version, date)
	if date == "" || model == "" {
		return nil
	}
	for _, date := range dates(date) {
		out = append(out, model[:len(model)-1]+"-"+date, model[:len(model)-1]+"@"+date)
	}
	return out
}

const latest = "-latest"

// Latest returns a name for the current version of a model if no other name of it is known.
func Latest(model string) string { return model + latest }

// KnownVersions holds the versions of a model that the configuration names.
type KnownVersions struct {
	Current []string // what the model's own name means; several if gateways differ
	All     []string // includes the current ones
}

// Means returns m with the known names of its version: big-1101 and big-latest may both be
// big-2026-11-01. If several known versions fit, it returns all of them. If none fits, it
// returns m, and before it the name that the model's own name gives the version.
func (k *KnownVersions) Means(m ModelName) (all []ModelName) {
	if m.Version == "" || m.Tuned {
		return []ModelName{m}
	}
	for _, v := range k.Same(m.Version) {
		all = append(all, ModelName{Model: m.Model, Version: v, Current: slices.Contains(k.Current, v)})
	}
	if all != nil {
		return all
	}
	if own := OwnVersion(m.Model, m.Version); own != m.Version {
		all = append(all, ModelName{Model: m.Model, Version: own})
	}
	return append(all, m)
}

// OwnVersion returns the name of a dated version with its model's own name instead of an alias:
// big-1101 for best-1101. Other versions are returned unchanged.
func OwnVersion(model, version string) string {
	date := dateOf(version)
	if date == "" || date == version || version[:len(version)-len(date)-1] == model {
		return version
	}
	return model + "-" + date
}

// Same returns the known versions that a name can mean.
func (k *KnownVersions) Same(name string) (same []string) {
	if slices.Contains(k.All, name) {
		return []string{name}
	}
	if strings.HasSuffix(name, latest) {
		return k.Current
	}
	date := dateOf(name)
	if date == "" {
		return nil
	}
	for _, v := range k.All {
		if other := dateOf(v); other != "" && (slices.Contains(dates(other), date) || slices.Contains(dates(date), other)) {
			same = append(same, v)
		}
	}
	return same
}

// dateOf returns the date or release number at the end of a version's name, or "".
func dateOf(version string) string {
	if strings.HasPrefix(version, "ft:") {
		return ""
	}
	for i := max(0, len(version)-11); i < len(version); i++ {
		if start := i == 0 || version[i-1] == '-' || version[i-1] == '@'; start && isSnapshot(version[i:]) {
			return version[i:]
		}
	}
	return ""
}

// dates returns the ways to write a snapshot's date: all that are as exact or less.
func dates(snapshot string) []string {
	digits := strings.ReplaceAll(snapshot, "-", "")
	year, month, day := "", "", ""
	switch {
	case len(digits) == 8:
		year, month, day = digits[:4], digits[4:6], digits[6:]
	case len(digits) == 6 && len(snapshot) == 7 && snapshot[2] == '-':
		month, year = digits[:2], digits[2:]
	case len(digits) == 6 && digits[:2] == "20" && digits[2] >= '2':
		year, month = digits[:4], digits[4:]
	case len(digits) == 6:
		year, month, day = "20"+digits[:2], digits[2:4], digits[4:]
	case len(digits) == 4 && digits[0] >= '2':
		year, month = "20"+digits[:2], digits[2:]
	case len(digits) == 4:
		month, day = digits[:2], digits[2:]
	default:
		return []string{snapshot} // the number of a release
	}
	var out []string
	switch {
	case day == "":
		return []string{year + "-" + month, year + month, year[2:] + month, month + "-" + year}
	case year != "":
		out = []string{year + "-" + month + "-" + day, year + month + day, year[2:] + month + day}
	}
	return append(out, month+"-"+day, month+day)
}

// checkpoint precedes the number of a training step in a fine-tune's name.
const checkpoint = ":ckpt-"

// withoutCheckpoint returns the fine-tune of which name is a checkpoint; "" if it is none.
func withoutCheckpoint(name string) string {
	if strings.HasPrefix(name, "ft:") {
		if i := strings.LastIndex(name, checkpoint); i > 0 {
			return name[:i]
		}
	}
	return ""
}
