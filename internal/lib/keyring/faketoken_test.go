//go:build (linux || darwin) && (amd64 || arm64) && !static

package keyring

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"unsafe"

	"github.com/ebitengine/purego"
)

// fakeModule is a PKCS#11 module in Go, for the faults that SoftHSM cannot show. All its tokens have the same key.
type fakeModule struct {
	tokens     []tokenInfo
	key        ed25519.PrivateKey
	attributes map[uint64][]byte

	failures map[string][]ckr // the results of the next calls, by function
	calls    map[string]int
	searched []string // the IDs that searches for objects have asked for
	config   Config
}

// fake receives the calls of fakeFunctions. Tests that set it cannot be parallel.
var fake *fakeModule

const fakeSource = "pkcs11:token=one;object=orders"

func newFakeModule(t *testing.T) *fakeModule {
	t.Helper()
	fake = &fakeModule{
		tokens:     []tokenInfo{{label: "one", manufacturer: "acme", model: "small", serial: "1", flags: ckfLoginRequired}},
		attributes: map[uint64][]byte{ckaKeyType: number(ckkEdwards)},
		failures:   map[string][]ckr{},
		calls:      map[string]int{},
		config:     Config{Module: t.TempDir(), PIN: writePIN(t, "1234")},
	}
	fake.replaceKey(t)
	modulesMu.Lock()
	defer modulesMu.Unlock()
	modules[fake.config.Module] = &module{fn: fakeFunctions()}
	return fake
}

func (f *fakeModule) replaceKey(t *testing.T) {
	f.key = newKey(t)
	f.attributes[ckaECPoint] = f.key.Public().(ed25519.PublicKey)
}

// answer counts a call, and returns its result.
func (f *fakeModule) answer(function string) ckr {
	f.calls[function]++
	results := f.failures[function]
	if len(results) == 0 {
		return 0
	}
	f.failures[function] = results[1:]
	return results[0]
}

// fakeTokenInfo is the beginning of CK_TOKEN_INFO.
type fakeTokenInfo struct {
	label, manufacturer [32]byte
	model, serial       [16]byte
	flags               uint64
}

// fakeFunctions is created once, because a process cannot release callbacks.
var fakeFunctions = sync.OnceValue(func() *[functions]uintptr {
	var list [functions]uintptr
	for index, name := range map[int]string{
		fnInitialize: "C_Initialize", fnOpenSession: "C_OpenSession", fnCloseSession: "C_CloseSession",
		fnLogin: "C_Login", fnSignInit: "C_SignInit",
	} {
		list[index] = purego.NewCallback(func() ckr { return fake.answer(name) })
	}
	list[fnGetSlotList] = purego.NewCallback(func(_ uintptr, slots, count *uint64) ckr {
		*count = uint64(len(fake.tokens))
		if slots != nil {
			for i := range *count {
				unsafe.Slice(slots, *count)[i] = i
			}
		}
		return fake.answer("C_GetSlotList")
	})
	list[fnGetTokenInfo] = purego.NewCallback(func(slot uint64, info *fakeTokenInfo) ckr {
		token := fake.tokens[slot]
		copy(info.label[:], token.label)
		copy(info.manufacturer[:], token.manufacturer)
		copy(info.model[:], token.model)
		copy(info.serial[:], token.serial)
		info.flags = token.flags
		return fake.answer("C_GetTokenInfo")
	})
	list[fnFindObjectsInit] = purego.NewCallback(func(_ uint64, wanted *ckAttribute, count int) ckr {
		for _, a := range unsafe.Slice(wanted, count) {
			if a.kind == ckaID {
				fake.searched = append(fake.searched, string(unsafe.Slice((*byte)(a.value), a.size)))
			}
		}
		return fake.answer("C_FindObjectsInit")
	})
	list[fnFindObjects] = purego.NewCallback(func(_, _, _ uintptr, count *uint64) ckr {
		*count = 1
		return fake.answer("C_FindObjects")
	})
	list[fnGetAttributeValue] = purego.NewCallback(func(_, _ uint64, a *ckAttribute) ckr {
		value := fake.attributes[a.kind]
		copy(unsafe.Slice((*byte)(a.value), a.size), value)
		a.size = uint64(len(value))
		return fake.answer("C_GetAttributeValue")
	})
	list[fnSign] = purego.NewCallback(func(_ uint64, message *byte, length int, signature *byte, size *uint64) ckr {
		*size = uint64(copy(unsafe.Slice(signature, *size), ed25519.Sign(fake.key, unsafe.Slice(message, length))))
		return fake.answer("C_Sign")
	})
	return &list
})

func TestToken_ReportsTheFunctionThatFailed(t *testing.T) {
	for function, calls := range map[string]int{
		"C_GetSlotList": 2, "C_OpenSession": 1, "C_Login": 1, "C_FindObjectsInit": 2, "C_FindObjects": 2,
		"C_GetAttributeValue": 3, "C_SignInit": 1, "C_Sign": 1,
	} {
		for earlier := range calls {
			f := newFakeModule(t)
			f.failures[function] = append(make([]ckr, earlier), ckrFunctionNotSupported)
			_, err := f.config.Open(fakeSource)
			name := fmt.Sprintf("call %d of %s", earlier+1, function)
			expectError(t, name, err, ErrAway, function+" returned CKR_FUNCTION_NOT_SUPPORTED")
			if open := modules[f.config.Module].sessions.Load(); open != 0 {
				t.Errorf("%s: %d sessions are open", name, open)
			}
		}
	}
}

func TestToken_IsSelectedByAllAttributesOfTheURI(t *testing.T) {
	f := newFakeModule(t)
	f.tokens = []tokenInfo{
		{label: "one", manufacturer: "acme", model: "small", serial: "1"},
		{label: "one", manufacturer: "globex", model: "large", serial: "2"},
		{serial: "3"},
	}
	for attributes, want := range map[string]error{
		"token=one":                      ErrTwice,
		"serial=2":                       nil,
		"token=one;serial=1":             nil,
		"token=one;manufacturer=globex":  nil,
		"token=one;model=small":          nil,
		"token=one;serial=1;model=large": errNoToken,
	} {
		_, err := f.config.Open("pkcs11:object=orders;" + attributes)
		expectError(t, attributes, err, want, "")
	}
	if f.calls["C_Login"] != 0 {
		t.Error("a token that needs no login got the PIN")
	}
}

func TestToken_ListsTheAvailableTokens(t *testing.T) {
	labeled := []tokenInfo{{label: "two"}}
	for _, tc := range []struct {
		name   string
		tokens []tokenInfo
		want   string // the end of the error
	}{
		{"no slots", nil, "reports no tokens"},
		{"uninitialized token", []tokenInfo{{}}, "reports no tokens"},
		{"most slots", slices.Repeat(labeled, 4096), "tokens are " + strings.Repeat(`"two", `, 9) + `"two"`},
		{"too many slots", slices.Repeat(labeled, 4097), "the limit is 4096"},
	} {
		f := newFakeModule(t)
		f.tokens = tc.tokens
		if _, err := f.config.Open(fakeSource); !errors.Is(err, ErrAway) || !strings.HasSuffix(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestToken_GetsNoPINThatCouldLockIt(t *testing.T) {
	for flag, want := range map[uint64]string{ckfPINLocked: "is locked", ckfPINFinalTry: "one try left"} {
		f := newFakeModule(t)
		f.tokens[0].flags |= flag
		_, err := f.config.Open(fakeSource)
		expectError(t, want, err, ErrPIN, want)
		if f.calls["C_Login"] != 0 {
			t.Errorf("%s: the PIN was sent", want)
		}
	}
}

func TestToken_PublicKeyMustHave32Bytes(t *testing.T) {
	for _, tc := range []struct {
		name   string
		prefix []byte
		want   error
	}{
		{"bare point", nil, nil},
		{"octet string", []byte{4, 32}, nil},
		{"another DER type", []byte{3, 32}, ErrKind},
		{"wrong length", []byte{4, 31}, ErrKind},
		{"one more byte", []byte{4}, ErrKind},
		{"larger than the buffer", make([]byte, 1024), ErrKind},
	} {
		f := newFakeModule(t)
		f.attributes[ckaECPoint] = slices.Concat(tc.prefix, f.attributes[ckaECPoint])
		_, err := f.config.Open(fakeSource + ";id=%01")
		expectError(t, tc.name, err, tc.want, `key "orders" with ID 01`)
	}
	lookalike := append([]byte{4, 32}, make([]byte, 30)...)
	if got := rawPoint(lookalike); !bytes.Equal(got, lookalike) {
		t.Errorf("a bare point that begins like an octet string became %x", got)
	}
}

func TestToken_FindsThePublicKeyByTheIDOfThePrivateKey(t *testing.T) {
	for _, tc := range []struct {
		name, source, ownID string
		want                []string
	}{
		{"ID in the token", fakeSource, "own", []string{"own"}},
		{"ID only in the URI", fakeSource + ";id=given", "", []string{"given", "given"}},
		{"no ID", fakeSource, "", nil},
	} {
		f := newFakeModule(t)
		f.attributes[ckaID] = []byte(tc.ownID)
		_, err := f.config.Open(tc.source)
		if err != nil || !slices.Equal(f.searched, tc.want) {
			t.Errorf("%s: searched for %q with the error %v, want %q", tc.name, f.searched, err, tc.want)
		}
	}
}

func TestToken_RepeatsASignatureOnceAfterALostSession(t *testing.T) {
	for _, tc := range []struct {
		name     string
		results  []ckr
		replaced bool
		want     error
	}{
		{"lost once", []ckr{ckrSessionClosed}, false, nil},
		{"lost twice", []ckr{ckrSessionClosed, ckrSessionClosed}, false, ErrAway},
		{"another error", []ckr{ckrMechanismInvalid}, false, ErrKind},
		{"lost, and the key was replaced", []ckr{ckrDeviceRemoved}, true, ErrOther},
	} {
		f := newFakeModule(t)
		key, err := f.config.Open(fakeSource)
		must(t, err)
		f.failures["C_Sign"] = tc.results
		text := "C_Sign"
		if tc.replaced {
			f.replaceKey(t)
			text = "was replaced"
		}
		_, err = key.Sign([]byte("message"))
		expectError(t, tc.name, err, tc.want, text)
	}
}

func TestToken_RestartsAModuleOnlyWhileNobodyUsesIt(t *testing.T) {
	uninitialized := []ckr{ckrNotInitialized}
	for _, tc := range []struct {
		name       string
		sessions   int64
		initialize ckr
		want       error
	}{
		{"idle", 0, 0, nil},
		{"initialized by someone else", 0, ckrAlreadyInitialized, nil},
		{"cannot be initialized", 0, ckrDeviceError, ErrAway},
		{"in use", 1, 0, ErrAway},
	} {
		f := newFakeModule(t)
		modules[f.config.Module].sessions.Store(tc.sessions)
		f.failures["C_GetSlotList"] = uninitialized
		f.failures["C_Initialize"] = []ckr{tc.initialize}
		_, err := f.config.Open(fakeSource)
		expectError(t, tc.name, err, tc.want, "C_GetSlotList")
	}
	busy := modules[newFakeModule(t).config.Module]
	busy.mu.RLock()
	defer busy.mu.RUnlock()
	if busy.restart() {
		t.Error("the module was restarted during a call")
	}
}
