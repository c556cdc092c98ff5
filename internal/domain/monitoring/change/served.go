package change

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/order"
)

const (
	rememberVersions = 30 * day
	maxSources       = 4096
	maxVersions      = 32 // of one source; a router that names more causes no further records
)

// VersionChange has the facts of a Record that become a model.changed signal.
type VersionChange struct {
	Source string `json:"source"` // provider or configuration
	From   string `json:"from"`
	To     string `json:"to"`
}

// describeVersion returns the record of a new version. Both sources use one subject, so that a version which is
// configured and then served is one change.
func describeVersion(model, source, from, to, where string, now time.Time) Record {
	model, from, to = cleanName(model), cleanName(from), cleanName(to)
	says := "Model " + model + " changed from version " + from + " to " + to + " " + where
	shown := api.RecentChange{At: now.UTC(), Kind: api.ChangeVersion, Says: says, Model: model}
	return Record{RecentChange: shown, Subject: "version of " + model, Digest: to, Version: VersionChange{source, from, to}}
}

// Served has the versions that providers have named, by upstream and requested name. The latest is last.
type Served map[string][]SeenVersion

// SeenVersion is a version, and the hour in which it was last reported.
type SeenVersion struct {
	Version string    `json:"version"`
	Hour    time.Time `json:"hour"`

	at time.Time // exactly when; zero after a restart
}

// wasLastSeenBefore reports whether the version is known not to have been reported since a time.
func (v SeenVersion) wasLastSeenBefore(t time.Time) bool {
	return cmp.Or(v.at, v.Hour.Add(time.Hour)).Before(t)
}

// Add notes gateways' reports. It returns a record for each version that was not seen in 30 days, except for the first
// of a source, and whether s has changed enough to be saved. frozenSince has the start of each frozen model's
// newest freeze. The first return to a version from before that time gets a record too.
func (s Served) Add(reports []order.ServedVersion, frozenSince map[string]time.Time, now time.Time) (records []Record, changed bool) {
	isExpired := func(v SeenVersion) bool { return now.Sub(v.Hour) > rememberVersions+time.Hour }
	if len(s) >= maxSources {
		maps.DeleteFunc(s, func(_ string, list []SeenVersion) bool { return len(list) == 0 || isExpired(list[len(list)-1]) })
	}
	for _, r := range reports {
		source := cleanName(r.Requested) + " at upstream " + cleanName(r.Upstream)
		seen, list := SeenVersion{cleanName(r.Version), now.UTC().Truncate(time.Hour), now}, s[source]
		if seen.Version == "" || list == nil && len(s) >= maxSources {
			continue
		}
		last := seen.Version
		if len(list) > 0 {
			last = list[len(list)-1].Version
		}
		list = slices.DeleteFunc(list, isExpired)
		isNews := false
		switch i := slices.IndexFunc(list, func(v SeenVersion) bool { return v.Version == seen.Version }); {
		case i >= 0:
			isNews = list[i].wasLastSeenBefore(frozenSince[r.Model])
			changed = changed || !list[i].Hour.Equal(seen.Hour)
			list = append(slices.Delete(list, i, i+1), seen)
		case len(list) < maxVersions:
			list = append(list, seen)
			changed = true
			isNews = true
		}
		if isNews && last != seen.Version {
			records = append(records, describeVersion(r.Model, "provider", last, seen.Version, "(named in responses of upstream "+cleanName(r.Upstream)+")", now))
		}
		s[source] = list
	}
	return records, changed
}
