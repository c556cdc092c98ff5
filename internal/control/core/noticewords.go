package core

import (
	"context"
	"fmt"

	"andon/api"
	"andon/internal/domain/execution/notice"
)

// ReadNoticeWords fills in the subject and the text of a notice if they are a personal value. If the value was
// erased, they say so. n must be a copy, because the state never has personal values.
func (c *Core) ReadNoticeWords(ctx context.Context, n *notice.Written) (erased bool, err error) {
	if n.Commitment == "" {
		return false, nil
	}
	value, erased, err := c.Personal(ctx, n.Commitment)
	words := notice.Words{Subject: "Erased notice", Text: "The text of this notice was erased."}
	if err == nil && !erased {
		words, err = api.Read[notice.Words]([]byte(value))
	}
	if err != nil {
		return false, fmt.Errorf("cannot read the text of notice %s: %w", n.ID, err)
	}
	n.Subject, n.Text = words.Subject, words.Text
	return erased, nil
}
