package gateway

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"net/http"
	"net/url"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/route"
	"andon/internal/wire/wires"
)

// Google's resumable uploads continue at a URL from the first answer. That URL is the
// credential: some clients, such as Google's Python SDK, send no key with the parts. So the
// gateway adds an encrypted token to the URL that names the caller. It is valid for this
// upload only, while the caller's key is valid, and for at most a day.
//
// The token's key is derived from the provider's API key. All gateways in front of the same
// account have that key, so a part may arrive at another gateway than the first request.

// uploadFor is how long an upload URL is valid.
const uploadFor = 24 * time.Hour

// uploadSeal returns the cipher for upload URLs of a provider with this key. If the key is
// empty, the cipher is valid in this process only.
func (g *Gateway) uploadSeal(key string) cipher.AEAD {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte("andon upload"))
	if key == "" {
		mac.Write(g.uploads[:])
	}
	block, err := aes.NewCipher(mac.Sum(nil))
	if err != nil {
		panic("gateway: " + err.Error()) // the key is 32 bytes
	}
	seal, err := cipher.NewGCM(block)
	if err != nil {
		panic("gateway: " + err.Error())
	}
	return seal
}

// uploadOf returns which upload a URL continues; "" if none.
func uploadOf(path, rawQuery string) (id string) {
	if !strings.HasPrefix(path, "/upload/") {
		return ""
	}
	n := 0
	route.Params(rawQuery, func(name, value string) bool {
		if name == "upload_id" {
			id = path + "?" + value
			n++
		}
		return true
	})
	if n != 1 {
		return ""
	}
	return id
}

// sealUpload adds the caller to the URL of an upload, if callers are identified by keys.
func (x *exchange) sealUpload(c *call, address string) string {
	u, err := url.Parse(address)
	if err != nil || x.g.cfg.Identity.Mode != "keys" || x.rt.Op != wire.OpFile {
		return address
	}
	id := uploadOf(u.EscapedPath(), u.RawQuery)
	if id == "" {
		return address
	}
	seal := x.g.uploadSeal(c.model.key)
	token := make([]byte, seal.NonceSize(), 128)
	rand.Read(token)
	who := binary.BigEndian.AppendUint64(c.caller.hash[:len(c.caller.hash):len(c.caller.hash)], uint64(x.g.clock.Now().Add(uploadFor).Unix()))
	token = seal.Seal(token, token, who, []byte(id))
	return address + "&" + wires.UploadParam + "=" + base64.RawURLEncoding.EncodeToString(token)
}

// uploader returns the caller to whom an upload URL was given; nil if the request is not a
// part of such an upload.
func (g *Gateway) uploader(r *http.Request, rl *ruleset, now correction.Span) *caller {
	id := uploadOf(r.URL.EscapedPath(), r.URL.RawQuery)
	if id == "" || !strings.Contains(r.URL.RawQuery, wires.UploadParam) {
		return nil
	}
	if !wires.GoesOnWithUpload(r.Header.Get) {
		return nil
	}
	text := ""
	route.Params(r.URL.RawQuery, func(name, value string) bool {
		if name == wires.UploadParam {
			text = value
		}
		return true
	})
	token, err := base64.RawURLEncoding.DecodeString(text)
	var m *model
	for _, w := range wires.All {
		if w.Traits().UploadsByURL {
			m = g.catalog().accounts[w.Name()]
		}
	}
	if err != nil || m == nil {
		return nil
	}
	seal := g.uploadSeal(m.key)
	if len(token) < seal.NonceSize() {
		return nil
	}
	who, err := seal.Open(nil, token[:seal.NonceSize()], token[seal.NonceSize():], []byte(id))
	if err != nil || len(who) != sha256.Size+8 || now.Late >= time.Unix(int64(binary.BigEndian.Uint64(who[sha256.Size:])), 0).UnixNano() {
		return nil
	}
	c := rl.keys[[sha256.Size]byte(who[:sha256.Size])]
	if c == nil || c.expired(now) {
		return nil
	}
	return c
}
