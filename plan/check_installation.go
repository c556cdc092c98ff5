package plan

import (
	"slices"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxBackupAge is the age from which the latest backup causes a warning.
const maxBackupAge = 7 * 24 * time.Hour

// Setup is what an installation has prepared apart from its plan.
type Setup struct {
	Paging        Paging    `json:"paging"`
	EmergencyKeys int       `json:"emergency_keys"`       // number of keys in the control plane's gateway.emergency_trust
	LastBackup    time.Time `json:"last_backup,omitzero"` // when a backup was last created, or restored in a drill; missing: never
}

// Paging is what a control plane knows about the ways in which it pages people.
type Paging struct {
	HasEndpoint bool     `json:"has_endpoint"`          // an alert endpoint takes pages, and is neither failing nor disabled
	Failing     []string `json:"failing,omitempty"`     // alert endpoints that take pages, and are failing or disabled
	Untested    []string `json:"untested,omitempty"`    // other alert endpoints that take pages, and have never accepted an alert or a test
	Unreachable []string `json:"unreachable,omitempty"` // contacts of the active plan that have no working channel
	Substitutes []string `json:"substitutes,omitempty"` // operators who have taken over a shift
}

// FindUnpageable returns those of the people whom Andon cannot page. A page reaches a person through an alert
// endpoint, or through the contact that has their name.
func (p *Plan) FindUnpageable(people []string, paging Paging) []string {
	if paging.HasEndpoint {
		return nil
	}
	return slicesx.Filter(people, func(name string) bool {
		contact := slicesx.Find(p.Contacts, func(c Contact) bool { return c.Name == name })
		hasChannel := slices.ContainsFunc(contact.Channels, func(ch Channel) bool { return ch.Kind != "phone" })
		return !hasChannel || slices.Contains(paging.Unreachable, name)
	})
}

// checkSetup checks that people can be paged, and that the installation can survive the loss of its control plane.
func (g *gate) checkSetup() {
	setup := g.seen.Setup
	if setup == nil {
		return
	}
	// Every shift counts, so that the result does not depend on the hour of the check.
	people := slices.Clone(setup.Paging.Substitutes)
	for _, roster := range g.p.Rosters {
		for _, shift := range roster.Shifts {
			if len(shift.People) > 0 {
				people = append(people, shift.People[0])
			}
		}
	}
	unpageable := g.p.FindUnpageable(slicesx.SortUnique(people), setup.Paging)
	g.ask(ruleNoPaging, "paging", "rosters", len(unpageable) > 0,
		"Andon cannot page %s, who would be on call", words.Few(unpageable, shownNames))
	if failing := setup.Paging.Failing; len(unpageable) > 0 && len(failing) > 0 {
		finding := &g.findings[len(g.findings)-1]
		finding.Do = "Repair alert endpoint " + failing[0] + ", then test it again: " + words.TestAlert.On(failing[0]).Command()
	}
	g.ask(ruleUntestedPaging, "alert-test", "", len(setup.Paging.Untested) > 0,
		"Andon has no record that %s has ever accepted an alert, so pages may not arrive", words.Few(setup.Paging.Untested, shownNames))
	g.ask(ruleNoEmergencyKey, "emergency-key", "", setup.EmergencyKeys == 0,
		"No emergency key is trusted, so you cannot stop a model while the control plane is down")
	g.ask(ruleNoBackup, "backup", "", setup.LastBackup.IsZero(), "Andon knows of no backup of this installation")
	isOld := !setup.LastBackup.IsZero() && g.now.Sub(setup.LastBackup) > maxBackupAge
	g.ask(ruleOldBackup, "backup", "", isOld, "Andon knows of no backup since %s", setup.LastBackup.UTC().Format(time.DateOnly))
}

// Watcher is a monitor or a usage source.
type Watcher struct {
	Subject string `json:"subject"`           // monitor/NAME or source/NAME
	Trouble string `json:"trouble,omitempty"` // a sentence about why it would miss a problem; missing: no failure is known
}

// checkWatchers checks that the monitors and usage sources could notice a problem.
func (g *gate) checkWatchers() {
	for _, w := range g.seen.Watchers {
		g.ask(ruleBlindWatcher, w.Subject, "", w.Trouble != "", "%s", w.Trouble)
	}
}

// needsSetup says why the rules about the installation cannot be checked, or returns "".
func needsSetup(o *Observed) string {
	if !o.Made() || o.Setup == nil {
		return noServer
	}
	return ""
}
