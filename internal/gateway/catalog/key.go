package catalog

import (
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"golang.org/x/net/http/httpguts"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// providerKey is an upstream's API key. Catalogs share it while key_file stays the same, so that a request from before
// a reload follows a rotation too.
type providerKey struct {
	state   atomic.Pointer[keyState]
	trouble atomic.Pointer[string] // why key_file cannot be used; nil if it can

	mu       sync.Mutex // It is held while a reading is applied. Requests never take it.
	lastRead keyReading
}

// keyReading is the result of reading a key_file once. One of its fields is empty.
type keyReading struct{ key, trouble string }

// setKey gives a new endpoint its key. fromFile is the content of its key_file, and previous may be nil.
func (e *Endpoint) setKey(fromFile string, previous *Endpoint) error {
	key := e.Upstream.Key
	if e.KeyFile != "" {
		if previous != nil && previous.KeyFile == e.KeyFile && previous.KeyHeader == e.KeyHeader {
			e.key = previous.key
			return nil
		}
		if fromFile == "" {
			return errors.New("the content of its key_file was not provided")
		}
		key = fromFile
	}
	key = e.normalizeKey(key)
	if !httpguts.ValidHeaderFieldValue(key) {
		return errors.New("the provider's API key contains a control character, such as a line break")
	}
	e.Upstream.Key = key
	if key != "" {
		e.key = new(providerKey)
		e.key.store(key)
	}
	return nil
}

// normalizeKey brings a key into the form that is sent.
func (e *Endpoint) normalizeKey(key string) string {
	if e.KeyHeader == "" || wires.IsKeyHeader(e.KeyHeader) {
		return trimKey(key)
	}
	return strings.TrimSpace(key) // This header has its own format.
}

// trimKey returns a provider's key without surrounding white space, and without "Bearer " if it was copied from a header.
func trimKey(key string) string {
	const scheme = "bearer "
	key = strings.TrimSpace(key)
	if len(key) > len(scheme) && strings.EqualFold(key[:len(scheme)], scheme) {
		return strings.TrimSpace(key[len(scheme):])
	}
	return key
}

// HasKey reports whether the gateway has an API key for the provider. A rotation never changes the result.
func (e *Endpoint) HasKey() bool { return e.key != nil }

// Key returns the provider's API key that most requests use, or "". It hides the setting of that name, which misses rotations.
func (e *Endpoint) Key() string {
	if e.key == nil {
		return ""
	}
	return e.key.state.Load().findUsual().bare
}

// ListKnownKeys returns the newest key, and then the keys that it has recently replaced. Nobody may change the list.
func (e *Endpoint) ListKnownKeys() []string {
	if e.key == nil {
		return []string{""}
	}
	return e.key.state.Load().known
}

// AddKey adds the header with a key from ChooseKey, for this API and this path of the caller's request.
func (e *Endpoint) AddKey(req *upstream.Outbound, key *Key, w wire.Wire, path string) {
	name := e.KeyHeader
	if name == "" {
		api := w.Traits()
		name = api.KeyHeader
		if api.AzureKeyHeader != "" && req.Host.TakesAzureKey(path) {
			name = api.AzureKeyHeader
		}
	}
	if name == "Authorization" {
		req.AddHeader(name, key.bearer)
	} else {
		req.AddHeader(name, key.bare)
	}
}

// minSecret is the length of the shortest key that counts as a secret.
const minSecret = 5

// isSecret reports whether a key must be redacted. Servers without authentication are given words such as "EMPTY" or
// "ollama", which also occur in ordinary messages.
func isSecret(key string) bool {
	const longestWord = 6
	isWordOrNumber := strings.TrimFunc(key, unicode.IsLetter) == "" || strings.TrimFunc(key, unicode.IsDigit) == ""
	return len(key) > longestWord || len(key) >= minSecret && !isWordOrNumber
}

// RedactKey removes the provider's current and former keys from a text, and some further secrets. It also finds them
// as a URL or a JSON text escapes them.
func (e *Endpoint) RedactKey(text string, further ...string) string {
	var secrets []string
	for _, key := range slices.Concat(e.ListKnownKeys(), further) {
		if key = trimKey(key); isSecret(key) {
			secrets = append(secrets, key, url.QueryEscape(key), strings.ReplaceAll(key, "/", `\/`))
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // One key can be a part of another.
	for _, secret := range secrets {
		text = strings.ReplaceAll(text, secret, "[redacted]")
	}
	return text
}

// MayQuoteKey reports whether RedactKey may change a text. It is fast enough for every header of a response.
func (e *Endpoint) MayQuoteKey(text string, further []string) bool {
	if len(text) < minSecret || e.key == nil && len(further) == 0 {
		return false
	}
	isQuoted := func(key string) bool { return len(key) >= minSecret && strings.Contains(text, trimKey(key)) }
	return strings.IndexByte(text, '%') >= 0 || slices.ContainsFunc(e.ListKnownKeys(), isQuoted) || slices.ContainsFunc(further, isQuoted)
}

// PollKeyFiles reads each key_file, and acts on what two polls in a row have found, because a single reading may have
// met a half-written file. It reports whether the gateway's status has changed.
func (k *Catalog) PollKeyFiles(log *slog.Logger) (changed bool) { return k.readKeyFiles(log, true) }

// ReloadKeyFiles is PollKeyFiles for an operator's request, which applies at once.
func (k *Catalog) ReloadKeyFiles(log *slog.Logger) (changed bool) { return k.readKeyFiles(log, false) }

func (k *Catalog) readKeyFiles(log *slog.Logger, mustRepeat bool) (changed bool) {
	for _, e := range k.Endpoints {
		if e.KeyFile == "" {
			continue
		}
		reading := e.readKeyFile()
		e.key.mu.Lock()
		if reading == e.key.lastRead || !mustRepeat {
			changed = k.applyReadingLocked(e, reading, log) || changed
		}
		e.key.lastRead = reading
		e.key.mu.Unlock()
	}
	return changed
}

func (e *Endpoint) readKeyFile() keyReading {
	key, err := settings.ReadKeyFile(e.KeyFile)
	if err != nil {
		return keyReading{trouble: err.Error()}
	}
	return keyReading{key: e.normalizeKey(key)}
}

func (k *Catalog) applyReadingLocked(e *Endpoint, reading keyReading, log *slog.Logger) (changed bool) {
	if reading.trouble != "" {
		previous := e.key.trouble.Swap(&reading.trouble)
		if previous != nil && *previous == reading.trouble {
			return false
		}
		log.Error("cannot use the upstream's key_file, so its last API key stays in use", "upstream", e.Name, "error", reading.trouble)
		return true
	}
	hadTrouble := e.key.trouble.Swap(nil) != nil
	if reading.key == e.key.state.Load().newest.bare {
		if hadTrouble {
			log.Info("the upstream's key_file can be used again", "upstream", e.Name)
		}
		return hadTrouble
	}
	e.key.store(reading.key)
	log.Info("the upstream has a new API key", "upstream", e.Name, "file", e.KeyFile)
	if e.HasMistake() {
		e.ClearMistake()
		k.endFailovers(e)
	}
	return true
}

// endFailovers lets requests return to the models of an endpoint, which have failed under its former key.
func (k *Catalog) endFailovers(e *Endpoint) {
	for _, m := range k.Models {
		if m.failover == nil {
			continue
		}
		for _, version := range m.ListConfigured() {
			if version.Endpoint == e {
				m.failover.trackers[version.failoverTarget()].ForgetFailures()
			}
		}
	}
}

// DescribeKeyFiles names the upstreams whose key_file cannot be used, with the causes. It returns "" if there is none.
func (k *Catalog) DescribeKeyFiles() string {
	var texts []string
	for _, u := range k.Settings.Upstreams {
		if u.KeyFile == "" {
			continue
		}
		key := k.Endpoints[u.Name].key
		if key.state.Load().isRejected {
			texts = append(texts, "upstream "+u.Name+" falls back to its previous API key, because the provider rejects the new one in "+u.KeyFile)
		}
		if trouble := key.trouble.Load(); trouble != nil {
			texts = append(texts, "upstream "+u.Name+" keeps its last API key, because its key_file cannot be used: "+*trouble)
		}
	}
	return strings.Join(texts, ". ")
}
