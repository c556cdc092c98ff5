package notices

import (
	"context"

	"andon/internal/control/core"
	"andon/internal/domain/execution/notice"
	"andon/ledger"
)

// personalNotice is a notice whose words or addresses are stored beside the ledger's tree, where they can be erased.
type personalNotice struct {
	*notice.Written
	values map[string][]byte
}

func (d *draft) addPersonalValue(commitment string, sealed []byte) {
	if d.personal == nil {
		d.personal = map[string][]byte{}
	}
	d.personal[commitment] = sealed
}

// event returns the draft as an event. If an operator typed its words, they may name a person, so it replaces
// them by a commitment. Templates only repeat what the ledger has anyway.
func (d *draft) event() notice.Event {
	if d.typed {
		commitment, sealed := ledger.Commit(core.Body(notice.Words{Subject: d.Subject, Text: d.Text}))
		d.Subject, d.Text, d.Commitment = "", "", commitment
		d.addPersonalValue(commitment, sealed)
	}
	if len(d.personal) == 0 {
		return &d.Written
	}
	return personalNotice{&d.Written, d.personal}
}

// withWords returns a copy of a stored notice that has its subject and text.
func (c *Service) withWords(ctx context.Context, n *notice.Notice) (written *notice.Written, erased bool, err error) {
	whole := n.Written
	erased, err = c.ReadNoticeWords(ctx, &whole)
	return &whole, erased, err
}
