package ledger

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Personal data is stored beside the tree, never in it. An entry names only a commitment:
// SHA-256 over a domain tag, 32 random bytes and the data. So the tree stays intact when the
// data is erased. The commitment then reveals nothing: a guess of the data cannot be tested
// without the random bytes, which are erased, too.

// Limits of personal values.
const (
	MaxPersonal  = 1 << 20 // bytes in one value
	MaxPersonals = 256     // values in one entry
)

// TypeErased is the type of the entry that explains why values are missing. Its body is an
// [Erased]. Verify reports a value that is missing without such an entry.
const TypeErased = "personal.erased"

// Erased is the body of an entry of [TypeErased].
type Erased struct {
	Commitments []string `json:"commitments"` // as [Commit] returned them
	Reason      string   `json:"reason"`
}

const (
	saltSize   = 32
	commitTag  = "andon personal value v1\x00"
	hexSumSize = 2 * sha256.Size
)

// Commit returns a commitment to data, in hex, and the sealed value to store for it: the salt
// and the data. Each call returns another commitment, also for the same data.
func Commit(data []byte) (commitment string, sealed []byte) {
	sealed = make([]byte, saltSize, saltSize+len(data))
	_, _ = rand.Read(sealed) // never fails
	sealed = append(sealed, data...)
	return commitmentTo(sealed).String(), sealed
}

// commitment identifies a personal value.
type commitment [sha256.Size]byte

func (c commitment) String() string { return hex.EncodeToString(c[:]) }

func commitmentTo(sealed []byte) (c commitment) {
	h := sha256.New()
	h.Write([]byte(commitTag))
	h.Write(sealed)
	h.Sum(c[:0])
	return c
}

// check returns an error if c is not a commitment to sealed.
func (c commitment) check(sealed []byte) error {
	got := commitmentTo(sealed)
	switch {
	case len(sealed) < saltSize:
		return fmt.Errorf("the personal data with hash %s is damaged, because its %d bytes are shorter than its salt", c, len(sealed))
	case subtle.ConstantTimeCompare(got[:], c[:]) != 1:
		return fmt.Errorf("the stored personal data does not match the hash %s in the audit log", c)
	}
	return nil
}

func parseCommitment(s string) (c commitment, err error) {
	sum, ok := parseSum(s)
	if !ok {
		return c, fmt.Errorf("%.80q is not a hash of personal data (a commitment), which has 64 lowercase hex digits", s)
	}
	return sum, nil
}

// names returns the sorted commitments of e, or an error if they are invalid.
func (e Entry) names() ([]string, error) {
	if len(e.Personal) > MaxPersonals {
		return nil, fmt.Errorf("the audit log entry has %d items of personal data, but the limit is %d: %w", len(e.Personal), MaxPersonals, ErrTooLarge)
	}
	if len(e.Personal) == 0 {
		return nil, nil
	}
	names := slices.Sorted(maps.Keys(e.Personal))
	for _, n := range names {
		if _, err := parseCommitment(n); err != nil {
			return nil, fmt.Errorf("cannot encode the audit log entry: %w: %w", err, ErrInvalid)
		}
	}
	return names, nil
}

// sealed returns the personal values of e, each checked against its commitment.
func (e Entry) sealed() ([]Personal, error) {
	names, err := e.names()
	if err != nil {
		return nil, err
	}
	var out []Personal
	for _, n := range names {
		value := e.Personal[n]
		if len(value) > saltSize+MaxPersonal {
			return nil, fmt.Errorf("the personal data with hash %s has %d bytes, but the limit is %d: %w", n, len(value)-saltSize, MaxPersonal, ErrTooLarge)
		}
		name, _ := parseCommitment(n)
		if err := name.check(value); err != nil {
			return nil, fmt.Errorf("%w: %w", err, ErrInvalid)
		}
		if !bytes.Contains(e.Body, []byte(n)) {
			return nil, fmt.Errorf("the entry's body must contain the hash %s, or its personal data could not be found later: %w", n, ErrInvalid)
		}
		out = append(out, Personal{name, e.Seq, value})
	}
	return out, nil
}

// erasedBy returns the commitments whose values an entry declares erased.
func erasedBy(e *Entry) []string {
	var b Erased
	if e.Type != TypeErased || json.Unmarshal(e.Body, &b) != nil {
		return nil
	}
	return b.Commitments
}

// Personal returns a personal value. See Log.Personal.
func (l *keeper) Personal(ctx context.Context, name string) ([]byte, error) {
	if l.closed.Load() {
		return nil, fmt.Errorf("cannot read the stored personal data: %w", ErrClosed)
	}
	c, err := parseCommitment(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored personal data: %w: %w", err, ErrNotFound)
	}
	sealed, err := l.store.Personal(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("cannot read the stored personal data %s: %w", c, err)
	}
	if err := c.check(sealed); err != nil {
		return nil, fmt.Errorf("cannot read the stored personal data: %w; to find the damage, run: andon ledger verify", err)
	}
	return sealed[saltSize:], nil
}

// erasePause is the time between two attempts to erase values that another process still reads.
const erasePause = 50 * time.Millisecond

// Erase destroys personal values. See Log.Erase.
func (l *keeper) Erase(ctx context.Context, commitments ...string) error {
	names := make([][sha256.Size]byte, len(commitments))
	for i, n := range commitments {
		c, err := parseCommitment(n)
		if err != nil {
			return fmt.Errorf("cannot erase the personal data: %w: %w", err, ErrInvalid)
		}
		names[i] = c
	}
	if len(names) == 0 {
		return nil
	}
	for {
		var done bool
		err := l.exclusive(ctx, func(ctx context.Context) (err error) { done, err = l.store.Erase(ctx, names); return err })
		if err != nil {
			return fmt.Errorf("cannot erase the personal data: %w", err)
		}
		if done {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the personal data was erased from the database, but stays in the write-ahead log while another process reads an older state; "+
				"stop that process and erase the data again: %w", ctx.Err())
		case <-time.After(erasePause):
		}
	}
}
