package record

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"net/netip"
	"sync"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Pseudonyms replaces end users and addresses in everything that a gateway stores or reports.
// With the key, one can check whether a name belongs to a pseudonym; without it, a pseudonym
// reveals nothing. It is immutable and safe for concurrent use.
//
//   - The pseudonym of a user is the first 8 bytes of an HMAC-SHA256.
//   - The pseudonym of an address keeps its network: the first 16 bits of an IPv4 address, or 32
//     of an IPv6 address. Each further bit is encrypted with AES depending on all bits before it
//     (as in Crypto-PAn). So two addresses share as many leading bits as their pseudonyms, and
//     prefixes of any length can be matched.
type Pseudonyms struct {
	key   []byte
	user  sync.Pool // of *userHash
	block cipher.Block
	id    string
}

// The number of leading bits of an address that are not changed.
const (
	clear4 = 16
	clear6 = 32
)

// NewPseudonyms derives the keys from a secret that the gateways of one deployment share.
// Deployments with the same secret and different scopes get different pseudonyms.
func NewPseudonyms(secret, scope []byte) *Pseudonyms {
	m := hmac.New(sha256.New, secret)
	m.Write([]byte("andon pseudonyms v1\x00"))
	m.Write(scope)
	return PseudonymsOf(m.Sum(nil))
}

// PseudonymsOf returns the pseudonyms whose Key this is.
func PseudonymsOf(key []byte) *Pseudonyms {
	derive := func(what string, from []byte) []byte {
		m := hmac.New(sha256.New, from)
		m.Write([]byte(what))
		return m.Sum(nil)
	}
	block, err := aes.NewCipher(derive("address", key)[:16])
	if err != nil {
		panic(err) // cannot happen: the key has 16 bytes
	}
	p, user := &Pseudonyms{key: key, block: block, id: hex.EncodeToString(derive("id", key)[:8])}, derive("user", key)
	p.user.New = func() any { return &userHash{Hash: hmac.New(sha256.New, user)} }
	return p
}

// userHash is the keyed hash of names, with a buffer for its input and output.
type userHash struct {
	hash.Hash
	buf [128]byte
}

// Key returns the secret from which PseudonymsOf makes the same pseudonyms. The secret that
// NewPseudonyms was given cannot be computed from it.
func (p *Pseudonyms) Key() []byte { return p.key }

// Of returns the pseudonym of a name as scopes and signals write it: "~" and 16 hex digits. Pass
// correction.FoldUser(name) for the one that all spellings of a name share. "" stays "".
func (p *Pseudonyms) Of(name string) string {
	if name == "" {
		return ""
	}
	var raw [8]byte
	b := [17]byte{'~'}
	binary.BigEndian.PutUint64(raw[:], p.number(name))
	hex.Encode(b[1:], raw[:])
	return string(b[:])
}

// OfUsers returns the pseudonyms of a request's end users, as erasures name them.
func (p *Pseudonyms) OfUsers(names []string) []string {
	return slicesx.Map(names, func(name string) string { return p.Of(correction.FoldUser(name)) })
}

// ID identifies the key: pseudonyms with equal IDs can be compared.
func (p *Pseudonyms) ID() string { return p.id }

// User returns the pseudonym of an end user; "" stays "".
func (p *Pseudonyms) User(name string) string {
	if name == "" {
		return ""
	}
	return text(p.number(name))
}

// Number returns the pseudonym of an end user as a number, which is never 0.
func (p *Pseudonyms) Number(name string) uint64 { return p.number(name) }

func (p *Pseudonyms) number(name string) uint64 {
	m := p.user.Get().(*userHash)
	defer p.user.Put(m)
	m.Reset()
	m.Write(append(m.buf[:0], name...))
	return max(binary.BigEndian.Uint64(m.Sum(m.buf[:0])), 1)
}

// text formats a user's pseudonym as 16 hex digits.
func text(n uint64) string {
	var raw [8]byte
	var b [16]byte
	binary.BigEndian.PutUint64(raw[:], n)
	hex.Encode(b[:], raw[:])
	return string(b[:])
}

// Addr returns the pseudonym of an address.
func (p *Pseudonyms) Addr(a netip.Addr) netip.Addr { return p.swap(a, false) }

// open returns the address of a pseudonym.
func (p *Pseudonyms) open(a netip.Addr) netip.Addr { return p.swap(a, true) }

// swap replaces an address by its pseudonym or, if back is set, a pseudonym by its address.
func (p *Pseudonyms) swap(a netip.Addr, back bool) netip.Addr {
	if !a.IsValid() {
		return a
	}
	a = a.Unmap().WithZone("")
	from, bits := clear6, 128
	if a.Is4() {
		from, bits = clear4, 32
	}
	in, out := [16]byte{}, [16]byte{}
	if a.Is4() {
		b := a.As4()
		copy(in[:], b[:])
	} else {
		in = a.As16()
	}
	out = in
	var plain [16]byte
	copy(plain[:], in[:from/8])
	var room [32]byte // one allocation instead of two for each bit
	block, sealed := room[:16], room[16:]
	for i := from; i < bits; i++ {
		// The block is the first i bits of the address, and i.
		at, mask := i/8, byte(0x80)>>(i%8)
		copy(block, plain[:])
		block[15] ^= byte(i)
		p.block.Encrypt(sealed, block)
		if sealed[0]&1 != 0 {
			out[at] ^= mask
		}
		if back {
			plain[at] |= out[at] & mask
		} else {
			plain[at] |= in[at] & mask
		}
	}
	if bits == 32 {
		return netip.AddrFrom4([4]byte(out[:4]))
	}
	return netip.AddrFrom16(out)
}

// Prefix returns the prefix that contains the pseudonyms of all addresses in x.
func (p *Pseudonyms) Prefix(x netip.Prefix) netip.Prefix {
	return netip.PrefixFrom(p.Addr(x.Masked().Addr()), x.Bits()).Masked()
}
