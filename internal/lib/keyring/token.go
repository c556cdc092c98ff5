package keyring

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// ckr is a return value of a PKCS#11 function.
type ckr uint64

const (
	ckrDeviceError          ckr = 0x30
	ckrDeviceRemoved        ckr = 0x32
	ckrAttributeSensitive   ckr = 0x11
	ckrAttributeTypeInvalid ckr = 0x12
	ckrFunctionNotSupported ckr = 0x54
	ckrKeyHandleInvalid     ckr = 0x60
	ckrKeyTypeInconsistent  ckr = 0x63
	ckrMechanismInvalid     ckr = 0x70
	ckrObjectHandleInvalid  ckr = 0x82
	ckrPINIncorrect         ckr = 0xA0
	ckrPINLocked            ckr = 0xA4
	ckrSessionClosed        ckr = 0xB0
	ckrSessionHandleInvalid ckr = 0xB3
	ckrTokenNotPresent      ckr = 0xE0
	ckrTokenNotRecognized   ckr = 0xE1
	ckrUserAlreadyLoggedIn  ckr = 0x100
	ckrUserNotLoggedIn      ckr = 0x101
	ckrBufferTooSmall       ckr = 0x150
	ckrNotInitialized       ckr = 0x190
	ckrAlreadyInitialized   ckr = 0x191
)

var ckrNames = map[ckr]string{
	ckrDeviceError: "CKR_DEVICE_ERROR", ckrDeviceRemoved: "CKR_DEVICE_REMOVED", ckrFunctionNotSupported: "CKR_FUNCTION_NOT_SUPPORTED",
	ckrKeyHandleInvalid: "CKR_KEY_HANDLE_INVALID", ckrKeyTypeInconsistent: "CKR_KEY_TYPE_INCONSISTENT", ckrMechanismInvalid: "CKR_MECHANISM_INVALID",
	ckrObjectHandleInvalid: "CKR_OBJECT_HANDLE_INVALID", ckrPINIncorrect: "CKR_PIN_INCORRECT", ckrPINLocked: "CKR_PIN_LOCKED", ckrSessionClosed: "CKR_SESSION_CLOSED",
	ckrSessionHandleInvalid: "CKR_SESSION_HANDLE_INVALID", ckrTokenNotPresent: "CKR_TOKEN_NOT_PRESENT", ckrTokenNotRecognized: "CKR_TOKEN_NOT_RECOGNIZED",
	ckrUserNotLoggedIn: "CKR_USER_NOT_LOGGED_IN",
}

// ckError is an error that a function of a PKCS#11 module returned.
type ckError struct {
	code ckr
	fn   string
}

// in returns the error of the function fn; nil if it succeeded.
func (r ckr) in(fn string) error {
	if r == 0 {
		return nil
	}
	return &ckError{r, fn}
}

func (e *ckError) Error() string {
	if name := ckrNames[e.code]; name != "" {
		return e.fn + " returned " + name
	}
	return fmt.Sprintf("%s returned %#x", e.fn, uint64(e.code))
}

func (e *ckError) Unwrap() error {
	switch e.code {
	case ckrPINIncorrect, ckrPINLocked:
		return ErrPIN
	case ckrMechanismInvalid, ckrKeyTypeInconsistent:
		return ErrKind
	}
	return ErrAway
}

// lost reports whether a new session may solve the error.
func lost(err error) bool {
	var e *ckError
	if !errors.As(err, &e) {
		return false
	}
	switch e.code {
	case ckrSessionClosed, ckrSessionHandleInvalid, ckrDeviceError, ckrDeviceRemoved, ckrTokenNotPresent, ckrTokenNotRecognized,
		ckrUserNotLoggedIn, ckrKeyHandleInvalid, ckrObjectHandleInvalid:
		return true
	}
	return false
}

// Attributes, object classes, key types, mechanisms and flags of PKCS#11.
const (
	ckaClass   = 0x0
	ckaLabel   = 0x3
	ckaKeyType = 0x100
	ckaID      = 0x102
	ckaECPoint = 0x181

	ckoPublicKey  = 2
	ckoPrivateKey = 3
	ckkEdwards    = 0x40
	ckmEdDSA      = 0x1057

	ckfLoginRequired = 0x4
	ckfPINFinalTry   = 0x20000
	ckfPINLocked     = 0x40000
)

// attribute is one attribute of an object.
type attribute struct {
	kind  uint64
	value []byte
}

// number encodes a CK_ULONG.
func number(n uint64) []byte { return binary.NativeEndian.AppendUint64(nil, n) }

type tokenInfo struct {
	label, manufacturer, model, serial string
	flags                              uint64
}

// unpad removes the blanks that pad a fixed-length text.
func unpad(b []byte) string {
	return strings.TrimRight(string(bytes.TrimRight(b, "\x00")), " ")
}

// refusedPINs holds the hash of the PIN that each token refused last, by module and serial
// number. It is not sent again: automatic retries would lock the token.
var refusedPINs = struct {
	sync.Mutex
	m map[string][sha256.Size]byte
}{m: map[string][sha256.Size]byte{}}

// token is one key in a PKCS#11 token. turn holds a value while the token is idle; a caller
// takes it before it uses the token.
type token struct {
	uri  tokenURI
	turn chan struct{}

	mu    sync.Mutex
	since time.Time // start of the call that was made last

	// The fields below may only be used by the goroutine that has the turn.
	m            *module
	session, key uint64
	open         bool
	public       ed25519.PublicKey // as it was found first
}

func (c Config) openToken(source string) (*Key, error) {
	u, err := parseTokenURI(source)
	if err == nil {
		err = u.within(&c)
	}
	if err != nil {
		return nil, err
	}
	t := &token{uri: u, turn: make(chan struct{}, 1)}
	t.turn <- struct{}{}
	if _, err := t.ask(c.Timeout, func() ([]byte, error) { return nil, t.reopen() }); err != nil {
		return nil, err
	}
	public := t.public // set before the turn was returned
	return &Key{Source: source, Public: public,
		sign: func(message []byte) ([]byte, error) {
			return t.ask(c.Timeout, func() ([]byte, error) { return t.sign(message) })
		},
		close: func() error {
			_, err := t.ask(c.Timeout, func() ([]byte, error) { t.shut(); return nil, nil })
			return err
		}}, nil
}

// ask runs f when it is its turn, and waits at most bound in total. A call into C cannot be
// cancelled: after a timeout it keeps the turn until it returns, and other callers get an
// error that says since when the token has been busy.
func (t *token) ask(bound time.Duration, f func() ([]byte, error)) ([]byte, error) {
	end := time.NewTimer(bound)
	defer end.Stop()
	select {
	case <-t.turn:
	case <-end.C:
		t.mu.Lock()
		defer t.mu.Unlock()
		return nil, fmt.Errorf("%w: %w: the hardware token has been busy since %s", ErrAway, ErrTimeout, t.since.UTC().Format(time.RFC3339))
	}
	t.mu.Lock()
	t.since = time.Now()
	t.mu.Unlock()
	type answer struct {
		data []byte
		err  error
	}
	done := make(chan answer, 1)
	go func() {
		data, err := f()
		t.turn <- struct{}{}
		done <- answer{data, err}
	}()
	select {
	case a := <-done:
		return a.data, a.err
	case <-end.C:
		return nil, fmt.Errorf("%w: %w: the hardware token has not responded for %v", ErrAway, ErrTimeout, bound)
	}
}

func (t *token) sign(message []byte) ([]byte, error) {
	for again := false; ; again = true {
		if !t.open {
			if err := t.reopen(); err != nil {
				return nil, err
			}
		}
		sig, err := t.m.sign(t.session, t.key, message)
		if err == nil {
			return sig, nil
		}
		t.shut() // the failed signature may still be active in the session
		if again || !lost(err) {
			return nil, err
		}
	}
}

func (t *token) shut() {
	if t.open {
		t.m.closeSession(t.session)
	}
	t.open = false
}

// reopen opens a new session and finds the token and the key again.
func (t *token) reopen() (err error) {
	t.shut()
	if t.m, err = openModule(t.uri.module); err != nil {
		return err
	}
	t.m.mu.RLock()
	err = t.find()
	t.m.mu.RUnlock()
	var e *ckError
	if (errors.Is(err, errNoToken) || errors.As(err, &e) && e.code == ckrNotInitialized) && t.m.restart() {
		t.m.mu.RLock()
		defer t.m.mu.RUnlock()
		return t.find()
	}
	return err
}

// errNoToken means that the module does not list the token.
var errNoToken = fmt.Errorf("%w: the hardware token was not found", ErrAway)

// find opens a session and finds the key. The caller holds m.mu, so that the module does not
// restart meanwhile.
func (t *token) find() (err error) {
	slot, info, err := t.slot()
	if err != nil {
		return err
	}
	if t.session, err = t.m.openSession(slot, false); err != nil {
		return err
	}
	t.open = true
	defer func() {
		if err != nil {
			t.shut()
		}
	}()
	if info.flags&ckfLoginRequired != 0 {
		if err := t.login(info); err != nil {
			return err
		}
	}
	public, err := t.findKey()
	if err != nil {
		return err
	}
	if t.public != nil && !public.Equal(t.public) {
		return fmt.Errorf("%w: %s in hardware token %q was replaced", ErrOther, t.uri.name(), info.label)
	}
	t.public = public
	return nil
}

// slot returns the slot of the only token that matches the URI.
func (t *token) slot() (slot uint64, info tokenInfo, err error) {
	slots, err := t.m.slots()
	if err != nil {
		return 0, info, err
	}
	fits, there := 0, []string{}
	for _, s := range slots {
		i, err := t.m.tokenInfo(s)
		if err != nil {
			continue // the token was just removed
		}
		if len(there) < 10 && i.label != "" {
			there = append(there, fmt.Sprintf("%q", i.label))
		}
		u := &t.uri
		if (u.token == "" || u.token == i.label) && (u.serial == "" || u.serial == i.serial) &&
			(u.manufacturer == "" || u.manufacturer == i.manufacturer) && (u.model == "" || u.model == i.model) {
			slot, info = s, i
			fits++
		}
	}
	switch {
	case fits == 0 && len(there) == 0:
		return 0, info, fmt.Errorf("%w; the PKCS#11 module reports no tokens", errNoToken)
	case fits == 0:
		return 0, info, fmt.Errorf("%w; the available tokens are %s", errNoToken, strings.Join(there, ", "))
	case fits > 1:
		return 0, info, fmt.Errorf("%w: %d hardware tokens match; add serial=… to the PKCS#11 URI", ErrTwice, fits)
	}
	return slot, info, nil
}

func (t *token) login(info tokenInfo) error {
	pin, err := readPIN(t.uri.pin)
	if err != nil {
		return fmt.Errorf("cannot use hardware token %q: %w", info.label, err)
	}
	sum, id := sha256.Sum256([]byte(pin)), t.uri.module+" "+info.serial
	refusedPINs.Lock()
	refused := refusedPINs.m[id] == sum
	refusedPINs.Unlock()
	switch {
	case refused:
		return fmt.Errorf("%w: token %q refused the PIN in %s; correct the file, because Andon will not retry the same PIN", ErrPIN, info.label, t.uri.pin)
	case info.flags&ckfPINLocked != 0:
		return fmt.Errorf("%w: token %q is locked; ask its security officer to set a new PIN", ErrPIN, info.label)
	case info.flags&ckfPINFinalTry != 0:
		return fmt.Errorf("%w: token %q has one try left before it locks; log in manually first to check the PIN", ErrPIN, info.label)
	}
	if err = t.m.login(t.session, pin); errors.Is(err, ErrPIN) {
		refusedPINs.Lock()
		refusedPINs.m[id] = sum
		refusedPINs.Unlock()
		return fmt.Errorf("hardware token %q did not accept the PIN in %s: %w", info.label, t.uri.pin, err)
	}
	return err
}

// findKey finds the only private key that matches the URI, and returns its public key.
func (t *token) findKey() (ed25519.PublicKey, error) {
	private, err := t.one(ckoPrivateKey, t.uri.id)
	if err != nil {
		return nil, err
	}
	kind, ok, err := t.m.attribute(t.session, private, ckaKeyType)
	if err != nil {
		return nil, err
	}
	if !ok || !bytes.Equal(kind, number(ckkEdwards)) {
		return nil, fmt.Errorf("cannot use %s: %w; create a key in the hardware token with CKM_EC_EDWARDS_KEY_PAIR_GEN", t.uri.name(), ErrKind)
	}
	id := t.uri.id
	if own, ok, err := t.m.attribute(t.session, private, ckaID); err != nil {
		return nil, err
	} else if ok && len(own) > 0 {
		id = string(own)
	}
	public, err := t.one(ckoPublicKey, id)
	if err != nil {
		return nil, err
	}
	point, ok, err := t.m.attribute(t.session, public, ckaECPoint)
	if err != nil {
		return nil, err
	}
	key := rawPoint(point)
	if !ok || key == nil {
		return nil, fmt.Errorf("cannot use %s: %w, because its public key does not have 32 bytes", t.uri.name(), ErrKind)
	}
	t.key = private
	return key, nil
}

// one returns the only object of a class that matches the URI.
func (t *token) one(class uint64, id string) (uint64, error) {
	want := []attribute{{ckaClass, number(class)}}
	if t.uri.object != "" {
		want = append(want, attribute{ckaLabel, []byte(t.uri.object)})
	}
	if id != "" {
		want = append(want, attribute{ckaID, []byte(id)})
	}
	half := "private"
	if class == ckoPublicKey {
		half = "public"
	}
	found, err := t.m.find(t.session, 2, want...)
	switch {
	case err != nil:
		return 0, err
	case len(found) == 0:
		return 0, fmt.Errorf("%w: the hardware token has no %s %s", ErrAway, half, t.uri.name())
	case len(found) > 1:
		return 0, fmt.Errorf("%w: the hardware token has several %s keys that match %s; add id=… to the PKCS#11 URI", ErrTwice, half, t.uri.name())
	}
	return found[0], nil
}

// rawPoint reads CKA_EC_POINT: a DER octet string as the standard requires, or the bare point
// as some tokens return it.
func rawPoint(b []byte) ed25519.PublicKey {
	if len(b) == ed25519.PublicKeySize+2 && b[0] == 4 && b[1] == ed25519.PublicKeySize {
		b = b[2:]
	}
	if len(b) != ed25519.PublicKeySize {
		return nil
	}
	return bytes.Clone(b)
}
