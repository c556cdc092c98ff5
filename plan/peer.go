package plan

import (
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// Peer is another organization with which you exchange signed warnings.
type Peer struct {
	Name string `json:"name" yaml:"name"`
	Key  string `json:"key" yaml:"key"`                     // its public key, as andon peers prints it there
	URL  string `json:"url,omitempty" yaml:"url,omitempty"` // full address of its inbox; default: bundles travel as files
}

// Peer returns the peer with this name, or nil. p may be nil.
func (p *Plan) Peer(name string) *Peer {
	if p == nil {
		return nil
	}
	return slicesx.FindPointer(p.Peers, func(peer *Peer) bool { return peer.Name == name })
}

func (c *checker) peers() {
	c.entries("peers", len(c.p.Peers), func(i int) string { return c.p.Peers[i].Name })
	owners := map[order.PublicKey]string{}
	for i, peer := range c.p.Peers {
		key, err := order.ParsePublicKey(peer.Key)
		if err != nil { // The error does not quote the value, which may be a private key.
			c.wrong(at("peers", i, "key"), `this is not a valid public key; ask the peer for the key that "andon peers" prints, which starts with andon-ed25519:`)
		} else if owner, taken := owners[key]; taken {
			c.wrong(at("peers", i, "key"), "the peer "+words.QuoteInput(owner)+" has the same key, so Andon could not tell who sent a bundle; list each key once")
		}
		owners[key] = peer.Name
		c.value(at("peers", i, "url"), peer.URL, maxLine*2, false)
		if peer.URL != "" && !PostsTo(peer.URL) {
			c.wrong(at("peers", i, "url"), "this is not a valid inbox URL; use https://host/peers/inbox without a password, or http://127.0.0.1:port/peers/inbox")
		}
	}
}
