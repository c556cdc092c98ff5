package settings

import (
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Transcripts records the text of requests and responses, encrypted on the gateway's disk.
type Transcripts struct {
	// The key that encrypts transcripts: 32 bytes in Base64, such as from `openssl rand -base64 32`. Setting it turns
	// recording on. To change it, move the old key to `former_keys`.
	Key string `yaml:"key"`
	// Earlier values of `key`. They only decrypt, so that what was recorded with them stays readable.
	FormerKeys []string `yaml:"former_keys"`
	// How long a session stays after its last request, 1m to 8760h.
	Keep time.Duration `yaml:"keep"`
	// The disk space for transcripts, at least 1MiB. When it is full, or has 500,000 sessions,
	// the oldest sessions are deleted.
	Disk Size `yaml:"disk"`
	// A CEL condition, as for `--when`, that selects the requests to record. By default, all are recorded.
	When string `yaml:"when"`
}

// On reports whether the gateway records transcripts.
func (t *Transcripts) On() bool { return t.Key != "" }

var defaultTranscripts = Transcripts{Keep: 72 * time.Hour, Disk: 10 << 30}

// DecodeKey returns the key, or nil if it is not 32 bytes in Base64.
func (t *Transcripts) DecodeKey() []byte { return decodeTranscriptKey(t.Key) }

// DecodeFormerKeys returns the former keys, each as DecodeKey would.
func (t *Transcripts) DecodeFormerKeys() [][]byte {
	return slicesx.Map(t.FormerKeys, decodeTranscriptKey)
}

func decodeTranscriptKey(text string) []byte {
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil || len(key) != 32 {
		return nil
	}
	return key
}

func (k *checker) checkTranscripts() {
	const at = "record.transcripts."
	const advice = "Create one with `openssl rand -base64 32`"
	t := k.Record.Transcripts
	hasDefaultLimits := t.Keep == defaultTranscripts.Keep && t.Disk == defaultTranscripts.Disk || t.Keep == 0 && t.Disk == 0
	if !t.On() && len(t.FormerKeys) == 0 && t.When == "" && hasDefaultLimits {
		return
	}
	if !t.On() {
		k.fail(at+"key", "recording transcripts requires a key. "+advice)
	} else if t.DecodeKey() == nil {
		k.fail(at+"key", "the key must be 32 bytes in Base64. "+advice)
	}
	for i, key := range t.DecodeFormerKeys() {
		if key == nil {
			k.fail(at+"former_keys", fmt.Sprintf("key %d of the list must be 32 bytes in Base64. Copy it exactly as it was set in `key`", i+1))
		}
	}
	k.between(at+"keep", t.Keep, time.Minute, 8760*time.Hour, "1m to 8760h")
	if t.Disk < 1<<20 {
		k.fail(at+"disk", "the size "+t.Disk.String()+" is too small", "at least 1MiB")
	}
	if t.When != "" {
		if _, err := correction.CompileCondition(t.When); err != nil {
			k.fail(at+"when", err.Error())
		}
	}
	if k.Record.Requests == 0 {
		k.fail("record.requests", "recording transcripts requires the request history, through which users are erased. Remove this setting, or set it above 0")
	}
}
