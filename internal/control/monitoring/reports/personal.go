package reports

import (
	"context"
	"fmt"

	"andon/api"
	"andon/internal/control/core"
	"andon/ledger"
)

// What reports and appeals share: both come from people without an account, and consist of words
// and a contact that can be erased.

// Room returns an error if the ledger's disk is too full for what the public sends.
func Room(c *core.Core) error {
	if free, known := c.FreeSpace(); known && free < core.LowDiskSpace {
		return fmt.Errorf("cannot accept public submissions, because only %d MB of disk space is free", free>>20)
	}
	return nil
}

// Commit returns the commitments to words, as JSON, and to a contact, and their values for
// core.Private. An empty contact has none.
func Commit(words any, contact string) (toWords, toContact string, values map[string][]byte) {
	toWords, sealed := ledger.Commit(core.Body(words))
	values = map[string][]byte{toWords: sealed}
	if contact != "" {
		toContact, sealed = ledger.Commit([]byte(contact))
		values[toContact] = sealed
	}
	return toWords, toContact, values
}

// Personal has the values that Commit stored, as far as they are not erased.
type Personal[Words any] struct {
	Words   Words
	Contact string
	Erased  []string          // "text", "contact"
	Left    map[string]string // the commitments of the others, by the same names
}

// ReadPersonal reads what Commit stored.
func ReadPersonal[Words any](ctx context.Context, c *core.Core, toWords, toContact string) (p Personal[Words], err error) {
	p.Left = map[string]string{}
	read := func(field, commitment string) (string, error) {
		if commitment == "" {
			return "", nil
		}
		value, erased, err := c.Personal(ctx, commitment)
		if erased {
			p.Erased = append(p.Erased, field)
		} else {
			p.Left[field] = commitment
		}
		return value, err
	}
	text, err := read("text", toWords)
	if err == nil {
		p.Contact, err = read("contact", toContact)
	}
	if err == nil && text != "" {
		p.Words, err = api.Read[Words]([]byte(text))
	}
	return p, err
}
