package delivery

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/store"
)

// Keys derives ids, links and secrets from the installation's key, so that none has to be stored.
type Keys struct{ key []byte }

func openKeys(files store.Store) (Keys, error) {
	const size = 32
	fresh := make([]byte, size)
	rand.Read(fresh)
	key, err := store.ReadOrCreate(files, "key", fresh)
	if err == nil && len(key) != size {
		err = fmt.Errorf("%s: %w. Restore it from a backup, or delete it to generate new signing secrets for all notice webhooks", store.Locate(files, "key"), store.ErrDamaged)
	}
	return Keys{key}, err
}

func (k Keys) sum(parts ...string) []byte {
	m := hmac.New(sha256.New, k.key)
	m.Write([]byte(strings.Join(parts, "\x00")))
	return m.Sum(nil)
}

func (k Keys) short(parts ...string) string { return hex.EncodeToString(k.sum(parts...)[:16]) }

// Secret returns the secret that signs the webhooks of a contact.
func (k Keys) Secret(contact string) string {
	return "whsec_" + base64.StdEncoding.EncodeToString(k.sum("secret", contact))
}

// Fingerprint identifies the receiver of a channel without revealing its address.
func (k Keys) Fingerprint(c *thread.Channel) string {
	if c.Kind == channel.Webhook {
		return k.short("channel", c.Kind, c.Address)
	}
	return k.short("channel", c.Kind, c.Address, c.Secret)
}

// Thread returns an id that all messages of a thread to one contact share.
func (k Keys) Thread(n *notice.Notice, to *thread.Party) string {
	name := cmp.Or(to.Thread, n.ID)
	return "andon_" + k.short("thread", to.Contact, name)
}

// Uses of a token. One for a use says nothing about the other.
const (
	MessageID = "msg" // webhook-id and Message-ID
	AckLink   = "ack" // acknowledges the message
)

// Token returns a text that names one delivery, and that only this installation can make.
func (k Keys) Token(use string, n *notice.Notice, p Place) string {
	name := fmt.Sprintf("%s_%s_%d_%d", use, n.ID, p.Recipient, p.Channel)
	return name + "_" + k.short(name, strconv.FormatInt(n.WrittenAt.UnixMilli(), 10))
}

// Find returns the delivery that a token names; nil if the token is not valid. get looks up a notice.
func (k Keys) Find(use, token string, get func(id string) *notice.Notice) (*notice.Notice, Place) {
	parts := strings.Split(token, "_")
	if len(parts) != 5 {
		return nil, Place{}
	}
	var p Place
	p.Recipient, _ = strconv.Atoi(parts[2]) // what is not a number fails the comparison
	p.Channel, _ = strconv.Atoi(parts[3])
	if n := get(parts[1]); n != nil && hmac.Equal([]byte(token), []byte(k.Token(use, n, p))) {
		return n, p
	}
	return nil, Place{}
}
