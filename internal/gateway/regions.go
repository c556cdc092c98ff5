package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// A Bedrock ID goes out as the caller wrote it, and its prefix or its ARN decides where AWS processes the data. The
// gateway therefore refuses an ID that names another place than the configuration.

// checkRegion returns why a caller's ID must not be sent to the upstream of m's entry, or nil if it may.
func (m *model) checkRegion(id string) *wire.Problem {
	if m.root == nil || m.wire != wires.Bedrock || id == m.root.UpstreamModel || id == m.Name {
		return nil
	}
	region, geography := wires.LocateID(id)
	ownRegion, ownGeography := wires.LocateID(m.root.UpstreamModel)
	ownRegion = cmp.Or(m.from.AWSRegion(), ownRegion)
	isOtherRegion := region != "" && ownRegion != "" && region != ownRegion
	isOtherGeography := geography != "" && ownGeography != "" && geography != ownGeography &&
		!slices.ContainsFunc(m.Versions, func(v settings.Version) bool {
			return strings.HasPrefix(wires.WithoutARN(v.UpstreamModel), geography+".")
		})
	if !isOtherRegion && !isOtherGeography || slices.Contains(m.Aliases, id) || m.isConfiguredID(id) {
		return nil
	}
	kind, asked, own := "prefix", geography+".", ownGeography+"."
	if isOtherRegion {
		kind, asked, own = "region", region, ownRegion
	}
	return &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: "model",
		Detail: "The model ID has the " + kind + " " + strconv.Quote(printable(asked)) + ", but this gateway serves the model with the " + kind + " " +
			strconv.Quote(own) + ". It does not move data between regions, so use that " + kind + " in the model ID."}
}

// withRegionChecked returns m, or a copy that is never sent to the provider if the caller's ID is of another region.
func (m *model) withRegionChecked(api, id string) *model {
	p := m.checkRegion(id)
	if api != wires.Bedrock || p == nil {
		return m
	}
	misplaced := *m
	misplaced.wrongRegion = p
	return &misplaced
}

// refuseRegion refuses a call whose model ID is of another region. It returns what forward returns.
func (x *exchange) refuseRegion(c *call) bool {
	if !c.state.CompareAndSwap(running, done) {
		return false
	}
	x.tally.unused = true
	x.fail(c.model.wrongRegion)
	return true
}
