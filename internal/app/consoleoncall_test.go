package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestConsole_StolenKeyFromSecretToRevocation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		stolen, other := in.misusedKey(), in.key(`{"org":"initech"}`)
		v := in.colleague("oncall-1", "responder")

		for _, page := range []string{"/find?q=", "/requests?who="} {
			if v.opens(page + stolen).reads("API key k-2"); strings.Contains(v.at.String(), stolen) {
				t.Errorf("the address %s repeats the secret", v.at)
			}
		}
		v.opens("/find?q=" + stolen[:len(stolen)-4] + "XXXX").reads("Nothing matches")

		v.opens("/find?q=k-2").follows("API key k-2").follows("Block API key").keeps("key", "k-2")
		if label := v.findApplyLabel(); strings.Contains(label, "sim-large") {
			t.Errorf("%q leaves the other models open", label)
		}
		v.opens("/settings/keys").follows("No application").reads("API key k-3")
		v.opens("/requests?who=k-2").follows("Revoke API key").misses("k-3")
		in.expect("before the confirmation", 200, stolen, "sim-large")
		v.presses("Revoke API key k-2", "reason", "stolen")
		in.eventually("the confirmation of every gateway", func() bool {
			return strings.Contains(textOf(v.opens("/settings/keys/k-2/revoke").main()), "It is refused on 1 of 1 gateways")
		})
		in.expect("the stolen key", 401, stolen, "sim-small")
		in.expect("another key of the organization", 200, other, "sim-large")
		v.opens("/requests?who=k-2").reads("Revoked").misses("Block API key")
	})
}

func TestConsole_ResponderClosesIncidentWithActiveBlock(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.misusedKey()
		v := in.colleague("oncall-1", "responder").opens("/corrections/new?incident=i-1")
		for _, div := range elements(v.main(), "div") {
			if attr(div, "id") == "suggested" && strings.Contains(attr(div, "class"), "desktop-only") {
				t.Error("a phone does not show the suggestions that name the incident's API key")
			}
		}
		for _, folded := range elements(v.main(), "details") {
			if strings.Contains(textOf(folded), "Apply to all traffic") {
				t.Error("the scope for all traffic is in a folded section")
			}
		}
		v.presses("Fill in suggestion 2").appliesCorrection().reads("See who can lift it")

		const notResolved = "first change its status to Resolved"
		v.opens("/incidents/i-1/details?edit=close").reads(notResolved).presses("Save status", "to", "contained")
		v.presses("Save status", "to", "resolved").follows("Close incident").misses(notResolved)
		v.presses("Close incident", "keep", "yes").reads("Closed")
	})
}

func TestConsole_RevocationContainsAnIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, linkLater := range []bool{false, true} {
			in := install(t)
			stolen := in.misusedKey()
			v := in.colleague("oncall-1", "responder").opens("/settings/keys/k-2/revoke")
			if linkLater {
				v.presses("Revoke API key k-2", "reason", "stolen")
				v.opens("/incidents/i-1").presses("Save status", "to", "contained").reads("not contained yet")
				v.opens("/requests?who=k-2").follows("Add revocation to an incident").presses("Add to incident", "incident", "i-1")
			} else {
				v.presses("Revoke API key k-2", "incident", "i-1")
			}
			v.reads("API key k-2 was revoked").follows("Continue in incident i-1").reads("revocation of API key k-2").misses("Apply corrections")
			v.presses("Mark as contained").presses("Save status", "to", "resolved").follows("Close incident").presses("Close incident").reads("Closed")
			in.expect("the stolen key", 401, stolen, "sim-large")
			v.opens("/find?q=k-2").reads("initech, revoked")
		}
	})
}
