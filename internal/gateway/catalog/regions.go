package catalog

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/refusal"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// A Bedrock ID goes out as the caller wrote it, and its prefix or its ARN decides where AWS processes the data. The
// gateway therefore refuses an ID that names another place than the configuration.

// checkRegion returns why a caller's ID must not be sent to the upstream of m's entry, or nil if it may.
func (m *Model) checkRegion(id string) *wire.Problem {
	if m.Root == nil || id == m.Root.UpstreamModel || id == m.Name || !m.usesBedrockIDs() {
		return nil
	}
	asked := wires.LocateID(id)
	if asked == (wires.Place{}) || slices.Contains(m.Aliases, id) || m.IsConfiguredID(id) {
		return nil // Without a prefix or an ARN, the request stays in the endpoint's region.
	}
	own := wires.LocateID(m.findConfiguredID(id))
	own.Region = cmp.Or(m.Endpoint.AWSRegion(), own.Region)
	switch {
	case asked.Region != "" && own.Region != "" && asked.Region != own.Region:
		return refusePlace("region", asked.Region, "with the region "+strconv.Quote(own.Region))
	case asked.Account != "" && own.Account != "" && asked.Account != own.Account:
		return refusePlace("account", asked.Account, "from another account")
	case asked.Geography == "" || asked.Geography == own.Geography:
		return nil
	case own.Geography == "":
		return refusePlace("prefix", asked.Geography+".", "without a prefix")
	}
	return refusePlace("prefix", asked.Geography+".", "with the prefix "+strconv.Quote(own.Geography+"."))
}

// usesBedrockIDs reports whether the entry is on Bedrock, which also serves the APIs of OpenAI and Anthropic.
func (m *Model) usesBedrockIDs() bool {
	if m.Endpoint == NoUpstream {
		return strings.Contains(m.Root.UpstreamModel, ".") && wires.IsBedrockID(m.Root.UpstreamModel)
	}
	return m.Wire == wires.Bedrock || m.Endpoint.Auth.Type == settings.AuthAWS || m.Endpoint.isAWS
}

// findConfiguredID returns the configured ID of the version that a caller's ID means, or else that of the entry.
func (m *Model) findConfiguredID(id string) string {
	name := wires.NormalizeID(id)
	for _, listed := range m.Root.Versions {
		if wires.NormalizeID(listed.UpstreamModel) == name && wires.NormalizeID(m.Root.UpstreamModel) != name {
			return listed.UpstreamModel
		}
	}
	return m.Root.UpstreamModel
}

func refusePlace(kind, asked, served string) *wire.Problem {
	return refuseLocation("The model ID has the " + kind + " " + strconv.Quote(refusal.Printable(asked)) + ", but this gateway serves the model " +
		served + ". It does not move data between regions or accounts, so change the " + kind + " in the model ID.")
}

func refuseLocation(detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: "model", Detail: detail}
}

// withRegionChecked returns m, or a copy that is never sent to the provider if the caller's ID is of another region.
// m may be nil.
func (m *Model) withRegionChecked(id string) *Model {
	if m == nil || m.UpstreamModel != id { // The provider does not get the caller's ID.
		return m
	}
	p := m.checkRegion(id)
	if m.Wire == wires.Vertex && vertex.NamesProject(id) && !m.IsConfiguredID(id) {
		p = refuseLocation("The model's name has a project and a location, which only this gateway's operator can choose. Send the name without them.")
	}
	if p == nil {
		return m
	}
	misplaced := *m
	misplaced.WrongRegion = p
	return &misplaced
}
