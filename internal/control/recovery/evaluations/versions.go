package evaluations

import (
	"cmp"
	"time"

	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// The functions of this file choose the versions of a new eval. They need the core's lock.

// nameVersion returns the full name of a version that an operator has written, for example only as a date.
func (c *Service) nameVersion(model, text string) string {
	scope := correction.Scope{Models: []string{model}}
	if meant := c.registry.ModelNamesLocked().VersionMeant(&scope, &scope, text); text != "" && len(meant) == 1 {
		return meant[0].Version
	}
	return text
}

// completeVersions fills in the versions of a new eval, which has those of its file and Served.
func (c *Service) completeVersions(s *state.State, in *incident.Incident, b *evaluation.Added) {
	b.FixVersion = c.nameVersion(b.Model, b.FixVersion)
	b.IncidentVersion = c.nameVersion(b.Model, b.IncidentVersion)
	fixesByCorrection := len(b.Keep) > 0 && b.FixVersion == ""
	if b.IncidentVersion == "" && !fixesByCorrection {
		b.IncidentVersion = c.findIncidentVersion(s, in, b.Model, b.Served)
	}
	b.IncidentVersion = cmp.Or(b.IncidentVersion, b.Served)
	if b.IncidentVersion == b.Served || !c.registry.ModelNamesLocked().CanSelectSnapshot(b.Model, b.IncidentVersion) {
		return
	}
	b.BehindAlias = b.Served == "" || c.fleet.FindDefaultVersion(b.Model, b.Served, c.Cfg.Now()) == b.IncidentVersion
	if b.BehindAlias && fixesByCorrection { // The corrections must get the requests that reproduce the incident.
		b.FixVersion = b.IncidentVersion
	}
}

// findIncidentVersion returns the version that callers got when an incident began, or "" if no gateway can request it.
// configured is the model's version in today's configuration.
func (c *Service) findIncidentVersion(s *state.State, in *incident.Incident, model, configured string) string {
	began := findStart(in)
	for t := s.Changes.FindVersion(model, c.Cfg.Now()); t != nil && t.At.After(began); t = s.Changes.FindVersion(model, t.At.Add(-time.Nanosecond)) {
		if t.Version.To == configured {
			configured = t.Version.From
		}
	}
	version := c.fleet.FindDefaultVersion(model, configured, began)
	// An alias can serve several snapshots at once, and then only the operator knows which of them is faulty.
	if stopped := listStoppedVersions(s, in, model); len(stopped) == 1 {
		version = stopped[0]
	}
	if c.registry.NeedsConfiguring(model, version) {
		return ""
	}
	return version
}

// findStart returns the earliest time at which an incident is known to have gone on.
func findStart(in *incident.Incident) time.Time {
	for _, name := range []string{"started_at", "first_signal_at"} {
		if t, isSet := in.Time(name); isSet {
			return t.Value
		}
	}
	return in.OpenedAt
}

// listStoppedVersions returns the versions of a model that the active stops of an incident name.
func listStoppedVersions(s *state.State, in *incident.Incident, model string) (versions []string) {
	for _, r := range s.Unended {
		if r.StopsModel(model) && s.Book().Root(s.Book().IncidentOf(r.ID)) == s.Book().Root(in.ID) {
			versions = slicesx.AppendUnique(versions, r.Scope.Versions...)
		}
	}
	return versions
}
