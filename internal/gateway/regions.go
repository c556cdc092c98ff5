package gateway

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
func (m *model) checkRegion(id string) *wire.Problem {
	if m.root == nil || id == m.root.UpstreamModel || id == m.Name || !m.usesBedrockIDs() {
		return nil
	}
	asked := wires.LocateID(id)
	if asked == (wires.Place{}) || slices.Contains(m.Aliases, id) || m.isConfiguredID(id) {
		return nil // Without a prefix or an ARN, the request stays in the endpoint's region.
	}
	own := wires.LocateID(m.findConfiguredID(id))
	own.Region = cmp.Or(m.from.AWSRegion(), own.Region)
	switch {
	case asked.Region != "" && own.Region != "" && asked.Region != own.Region:
		return wrongPlace("region", asked.Region, "with the region "+strconv.Quote(own.Region))
	case asked.Account != "" && own.Account != "" && asked.Account != own.Account:
		return wrongPlace("account", asked.Account, "from another account")
	case asked.Geography == "" || asked.Geography == own.Geography:
		return nil
	case own.Geography == "":
		return wrongPlace("prefix", asked.Geography+".", "without a prefix")
	}
	return wrongPlace("prefix", asked.Geography+".", "with the prefix "+strconv.Quote(own.Geography+"."))
}

// usesBedrockIDs reports whether the entry is on Bedrock, which also serves the APIs of OpenAI and Anthropic.
func (m *model) usesBedrockIDs() bool {
	if m.from == noUpstream {
		return strings.Contains(m.root.UpstreamModel, ".") && wires.IsBedrockID(m.root.UpstreamModel)
	}
	return m.wire == wires.Bedrock || m.from.Auth.Type == settings.AuthAWS || m.from.isAWS
}

// findConfiguredID returns the configured ID of the version that a caller's ID means, or else that of the entry.
func (m *model) findConfiguredID(id string) string {
	name := wires.NormalizeID(id)
	for _, v := range m.root.Versions {
		if wires.NormalizeID(v.UpstreamModel) == name && wires.NormalizeID(m.root.UpstreamModel) != name {
			return v.UpstreamModel
		}
	}
	return m.root.UpstreamModel
}

func wrongPlace(kind, asked, served string) *wire.Problem {
	return wrongLocation("model", "The model ID has the "+kind+" "+strconv.Quote(refusal.Printable(asked))+", but this gateway serves the model "+
		served+". It does not move data between regions or accounts, so change the "+kind+" in the model ID.")
}

func wrongLocation(param, detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: param, Detail: detail}
}

// withRegionChecked returns m, or a copy that is never sent to the provider if the caller's ID is of another region.
// m may be nil.
func (m *model) withRegionChecked(id string) *model {
	if m == nil || m.UpstreamModel != id { // The provider does not get the caller's ID.
		return m
	}
	p := m.checkRegion(id)
	if m.wire == wires.Vertex && vertex.NamesProject(id) && !m.isConfiguredID(id) {
		p = wrongLocation("model", "The model's name has a project and a location, which only this gateway's operator can choose. Send the name without them.")
	}
	if p == nil {
		return m
	}
	misplaced := *m
	misplaced.wrongRegion = p
	return &misplaced
}

// findWrongRegion returns why one of the model IDs that the provider would get is of another region, or nil.
func (c *call) findWrongRegion() *wire.Problem {
	p := c.model.wrongRegion
	for _, other := range c.others {
		p = cmp.Or(p, other.wrongRegion)
	}
	return p
}

// refuseRegion refuses a call that asks for another region. It returns what forward returns.
func (x *exchange) refuseRegion(c *call, p *wire.Problem) bool {
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	x.tally.unused = true
	x.fail(p)
	return true
}
