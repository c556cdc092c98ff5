package console

import (
	"regexp"
	"strings"

	"andon/api"
	"andon/internal/ops"
)

// pageNeeds has, by its path, the operation without which a page refuses its reader.
var pageNeeds = map[string]*ops.Spec{
	"/after-actions":     ops.ListAfterActions.Spec,
	"/agents":            ops.ListAgentSessions.Spec,
	"/appeals":           ops.ListAppeals.Spec,
	"/approvals":         ops.ListApprovals.Spec,
	"/changes":           ops.ListChanges.Spec,
	"/filings":           ops.ListFilings.Spec,
	"/holds":             ops.ListHolds.Spec,
	"/incidents":         ops.ListIncidents.Spec,
	"/ledger":            ops.GetLog.Spec,
	"/mutes":             ops.ListMutes.Spec,
	"/oversight":         ops.GetReadinessReport.Spec,
	"/peers":             ops.ListPeerBundles.Spec,
	"/quality":           ops.GetQuality.Spec,
	"/requests":          ops.ListRequests.Spec,
	"/settings/channels": ops.ListAlerts.Spec,
	"/settings/contacts": ops.ListCustomerContacts.Spec,
	"/setup":             ops.ListRequests.Spec, // The checklist looks for a first request.
	"/sources":           ops.ListUsageSources.Spec,
	"/triage":            ops.ListCases.Spec,
	"/triggers":          ops.ListTriggers.Spec,
}

// mayOpen reports whether a reader may open the page at an address, as far as pageNeeds knows.
func mayOpen(reader *api.Operator, address string) bool {
	path, _, _ := strings.Cut(address, "?")
	spec := pageNeeds[path]
	return spec == nil || mayUse(reader, spec)
}

var pageLink = regexp.MustCompile(`(?s)<a\b([^>]*) href="(/[^"]*)"[^>]*>(.*?)</a>`)

// removeForbiddenLinks removes the buttons that would only lead a reader to a refusal, and turns such links into text.
func removeForbiddenLinks(page []byte, reader *api.Operator) []byte {
	mayOpenAll := true
	for _, spec := range pageNeeds {
		mayOpenAll = mayOpenAll && mayUse(reader, spec)
	}
	if mayOpenAll || reader == nil {
		return page
	}
	return pageLink.ReplaceAllFunc(page, func(link []byte) []byte {
		parts := pageLink.FindSubmatch(link)
		attributes, address, content := string(parts[1]), string(parts[2]), parts[3]
		switch {
		case mayOpen(reader, address):
			return link
		case strings.Contains(attributes, `class="button`):
			return nil
		}
		return []byte("<span" + attributes + ">" + string(content) + "</span>")
	})
}
