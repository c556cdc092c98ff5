package console

import (
	"net/http"
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

// This file decides which advanced features appear in menus, tabs and pages. The pages of an unused feature
// keep their addresses, and the search finds them.

// findUnusedEntries returns the names of the navigation's entries that belong below "More".
func (v *visit) findUnusedEntries() (unused []string) {
	plans, err := fetch(v, ops.Call(ops.ListPlanVersions).With("limit", "1"))
	if err != nil {
		return nil
	}
	hasPlan := len(plans.Versions) > 0
	if !hasPlan {
		unused = append(unused, "triggers", "oversight")
		drills, _ := fetch(v, ops.Call(ops.ListDrills).With("limit", "1")) // A list that cannot be read has nothing to show either.
		if len(drills.Drills) == 0 {
			unused = append(unused, "drills")
		}
	}
	if !v.hasPeerBundles() && !(hasPlan && v.hasPeers()) {
		unused = append(unused, "peers")
	}
	// A plan can create filings for every incident, and listing the finished ones would slow down each page.
	filings, err := fetch(v, ops.Call(ops.ListFilings).WithFlag("brief", true).WithFlag("waiting", hasPlan))
	if !mayHaveItems(len(filings.Filings)+len(filings.Possible), err) {
		unused = append(unused, "filings")
	}
	return unused
}

func (v *visit) hasPeerBundles() bool {
	list, _ := fetch(v, ops.Call(ops.ListPeerBundles).With("limit", "1"))
	return len(list.Bundles) > 0
}

func (v *visit) hasPeers() bool {
	list, err := fetch(v, ops.Call(ops.ListPeers))
	return mayHaveItems(len(list.Peers), err)
}

// mayHaveItems reports whether a list has items for the reader. It also does so if the list could not be read,
// so that a failure hides no deadline.
func mayHaveItems(count int, err error) bool {
	return count > 0 || err != nil && !hasStatus(err, http.StatusForbidden)
}

// UsesPeers reports whether the installation exchanges warnings with peers.
func (p *page) UsesPeers() bool { return !slices.Contains(p.unused, "peers") }

// UsesPlaybooks reports whether the plan has a playbook.
func (p *page) UsesPlaybooks() bool {
	list, err := fetch(p.visit, ops.Call(ops.ListPlaybooks))
	return mayHaveItems(len(list.Playbooks), err)
}

func (p *page) usesActuators() bool {
	list, err := fetch(p.visit, ops.Call(ops.ListActuators))
	return mayHaveItems(len(list.Actuators), err)
}

// incidentUsesFilings reports whether the page's incident has a filing, or a harm that may require one.
func (p *page) incidentUsesFilings() bool {
	if p.Incident.NextFiling != nil || len(p.Incident.PossibleFilings) > 0 {
		return true
	}
	list, err := fetch(p.visit, ops.Call(ops.ListFilings).WithFlag("brief", true).With("incident", p.Incident.ID))
	return mayHaveItems(len(list.Filings)+len(list.Possible), err)
}

func (p *page) isUnusedTab(t tab) bool {
	if t.Current {
		return false
	}
	switch t.Label {
	case "Actuators":
		return !p.usesActuators()
	case "Playbooks":
		return !p.UsesPlaybooks()
	case "Filings":
		return !p.incidentUsesFilings()
	}
	return false
}

// isMarked reports whether someone has chosen a TLP label other than the default.
func isMarked(label string) bool { return label != "" && label != string(incident.DefaultTLP) }
