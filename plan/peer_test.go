package plan

import (
	"strings"
	"testing"

	"andon/playbook"
	"andon/signaltype"
)

func TestPeers_Validation(t *testing.T) {
	key := "andon-ed25519:" + strings.Repeat("E", 43) + "="
	for want, peers := range map[string][]Peer{
		"not a valid public key": {{Name: "globex", Key: "abc"}},
		"has the same key":       {{Name: "globex", Key: key}, {Name: "initech", Key: key}},
		"not a valid inbox URL":  {{Name: "globex", Key: key, URL: "http://globex.example/peers/inbox"}},
	} {
		c := &checker{p: &Plan{Peers: peers}}
		if c.peers(); c.err() == nil || !strings.Contains(c.err().Error(), want) {
			t.Errorf("want %q, got %v", want, c.err())
		}
	}
}

func TestPeers_TriggersNeverContain(t *testing.T) {
	p := &Plan{Playbooks: []playbook.Playbook{{Name: "contain", StopGap: &playbook.StopGap{}}}}
	for trigger, applies := range map[*Trigger]bool{
		{Signal: signaltype.AlertFiring}:  true,
		{Signal: signaltype.PeerAdvisory}: false,
		{Signal: signaltype.AlertFiring, Then: []NextSignal{{Signal: signaltype.PeerAdvisory}}}: false,
	} {
		if trigger.Playbook = "contain"; (p.NeverApplies(trigger) == "") != applies {
			t.Errorf("%+v: %q", trigger, p.NeverApplies(trigger))
		}
	}
}
