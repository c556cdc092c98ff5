package people

import (
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// Params are the parameters of argon2id.
type Params struct {
	Memory uint32 // KiB
	Passes uint32
	Lanes  uint8
}

// Standard is the second recommended option of RFC 9106, section 4: 64 MiB, three passes, four
// lanes. It is above OWASP's minimum (19 MiB, two passes, one lane).
var Standard = Params{Memory: 64 << 10, Passes: 3, Lanes: 4}

// mostParams limits the parameters of a stored hash, so that a manipulated file cannot exhaust
// the machine.
var mostParams = Params{Memory: 256 << 10, Passes: 16, Lanes: 16}

// SaltBytes and tagBytes are the sizes that RFC 9106 recommends.
const (
	SaltBytes = 16
	tagBytes  = 32
)

const argonVersion = "v=19" // 0x13, the only version that package argon2 implements

// errHash means that a text is not a hash as Hash writes it.
var errHash = errors.New(`the password hash is not an argon2id hash in PHC format, such as "$argon2id$v=19$m=65536,t=3,p=4$salt$hash"`)

var b64 = base64.RawStdEncoding.Strict()

// Hash returns a password's hash in PHC form. salt is SaltBytes random bytes, used only once.
func Hash(password string, p Params, salt []byte) string {
	return encode(p, salt, argon2.IDKey(prepare(password), salt, p.Passes, p.Memory, p.Lanes, tagBytes))
}

// Decoy returns a hash that no password matches and that takes as long to verify as one made
// with p. With it, a login for an unknown account takes as long as any other. random is
// SaltBytes+32 random bytes.
func Decoy(p Params, random []byte) string {
	return encode(p, random[:SaltBytes], random[SaltBytes:SaltBytes+tagBytes])
}

func encode(p Params, salt, tag []byte) string {
	return fmt.Sprintf("$argon2id$%s$m=%d,t=%d,p=%d$%s$%s", argonVersion, p.Memory, p.Passes, p.Lanes, b64.EncodeToString(salt), b64.EncodeToString(tag))
}

// Verify reports whether the password matches the hash. It compares in constant time. It
// returns an error if the hash cannot be parsed.
func Verify(hash, password string) (bool, error) {
	p, salt, tag, err := decodeHash(hash)
	if err != nil {
		return false, err
	}
	got := argon2.IDKey(prepare(password), salt, p.Passes, p.Memory, p.Lanes, uint32(len(tag)))
	return subtle.ConstantTimeCompare(got, tag) == 1, nil
}

// Outdated reports whether a hash was made with other parameters than p. After a successful
// login such a hash should be replaced.
func Outdated(hash string, p Params) bool {
	q, salt, tag, err := decodeHash(hash)
	return err != nil || q != p || len(salt) != SaltBytes || len(tag) != tagBytes
}

// CheckHash reports what is wrong with a hash, without the time that Verify takes.
func CheckHash(hash string) error {
	_, _, _, err := decodeHash(hash)
	return err
}

func decodeHash(hash string) (p Params, salt, tag []byte, err error) {
	if strings.ContainsAny(hash, "\r\n") { // The Base64 decoder would skip them.
		return p, nil, nil, errHash
	}
	parts := strings.Split(hash, "$")
	if len(hash) > 512 || len(parts) != 6 || parts[0] != "" || parts[1] != "argon2id" || parts[2] != argonVersion {
		return p, nil, nil, errHash
	}
	values := strings.Split(parts[3], ",")
	if len(values) != 3 {
		return p, nil, nil, errHash
	}
	var n [3]uint64
	for i, name := range []string{"m=", "t=", "p="} {
		text, ok := strings.CutPrefix(values[i], name)
		n[i], err = strconv.ParseUint(text, 10, 32)
		if !ok || err != nil || text != strconv.FormatUint(n[i], 10) {
			return p, nil, nil, errHash
		}
	}
	if n[0] < 8 || n[0] > uint64(mostParams.Memory) || n[1] < 1 || n[1] > uint64(mostParams.Passes) || n[2] < 1 || n[2] > uint64(mostParams.Lanes) || n[0] < 8*n[2] {
		return p, nil, nil, fmt.Errorf("the argon2id parameters m=%d,t=%d,p=%d are out of bounds; the limits are m=%d,t=%d,p=%d, and m must be at least 8 times p", n[0], n[1], n[2], mostParams.Memory, mostParams.Passes, mostParams.Lanes)
	}
	p = Params{uint32(n[0]), uint32(n[1]), uint8(n[2])}
	if salt, err = b64.DecodeString(parts[4]); err != nil || len(salt) < 8 || len(salt) > 64 {
		return p, nil, nil, errHash
	}
	if tag, err = b64.DecodeString(parts[5]); err != nil || len(tag) < 16 || len(tag) > 64 {
		return p, nil, nil, errHash
	}
	return p, salt, tag, nil
}

// prepare composes the password's characters (NFC) as RFC 8265 requires, so that the same
// password typed on another machine gives the same bytes.
func prepare(password string) []byte { return norm.NFC.Bytes([]byte(password)) }
