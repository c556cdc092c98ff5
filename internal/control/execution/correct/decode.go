package correct

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/newparams"
	"andon/internal/lib/words"
)

// correctionRequest is the body of a request that applies or previews a correction.
type correctionRequest struct {
	correction  correction.Correction
	hash        string   // of the canonical JSON that was sent, to recognize a retry
	typedUsers  []string // of the scope, before they became pseudonyms
	accepted    []string // the codes of findings
	acceptOlder bool
	insteadOf   string // the ID of the limit that the correction replaces
	prompt      api.PromptOptions
}

// decodeCorrection reads the body of a request. Durations in it count from now.
func decodeCorrection(cl *core.Call, now time.Time) (correctionRequest, error) {
	var request correctionRequest
	sent, err := cl.Body()
	if err != nil {
		return request, err
	}
	// Consent is not part of the hash, so a retry with the same idempotency key can leave it out.
	sent, err = takeOption(sent, "accept", &request.accepted, "a list of the codes of findings")
	if err != nil {
		return request, err
	}
	sent, err = takeOption(sent, "accept_older", &request.acceptOlder, "true or false")
	if err != nil {
		return request, err
	}
	resolved, err := resolveDurations(sent, now)
	if err != nil {
		return request, err
	}
	resolved, err = takeOption(resolved, "instead_of", &request.insteadOf, "the ID of a limit")
	if err != nil {
		return request, err
	}
	resolved, err = takeOption(resolved, "prompt", &request.prompt, "an object with the fields text and common")
	if err != nil {
		return request, err
	}
	request.correction, err = correction.Parse(resolved)
	if err != nil {
		return request, err
	}
	if err := newparams.Complete(&request.correction.Params); err != nil {
		return request, err
	}
	for i, entry := range request.correction.Scope.Users {
		if org, user := correction.SplitPair(entry); org != "" {
			detail := "Only a list takes a user with an organization in one value. Use " + words.Quote(words.Condition("user", user), words.Condition("org", org)) + " instead."
			return request, api.BadField("scope.users["+strconv.Itoa(i)+"]", detail)
		}
	}
	request.typedUsers = slices.Clone(request.correction.Scope.Users)
	if err := cl.Pseudonymizer.Apply(&request.correction); err != nil {
		return request, err
	}
	canonical := jsontext.Value(sent)
	if err := canonical.Canonicalize(); err != nil { // This cannot fail, because Parse has read the data.
		return request, api.NewProblem("invalid_json", err.Error())
	}
	sum := sha256.Sum256(canonical)
	// The ledger stores the hash. Without a key, it would confirm a guessed user ID.
	request.hash = cl.Pseudonymizer.User(hex.EncodeToString(sum[:]))
	return request, nil
}

// takeOption removes a member that is not part of the correction from the body of a request, and decodes it into to.
func takeOption(data []byte, name string, to any, expected string) ([]byte, error) {
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil || body[name] == nil {
		return data, nil // correction.Parse reports what is wrong.
	}
	if json.Unmarshal(body[name], to, json.RejectUnknownMembers(true)) != nil {
		return nil, api.BadField(name, "The value must be "+expected+".")
	}
	delete(body, name)
	return json.Marshal(body, json.Deterministic(true))
}

// readIdempotencyKey reads the Idempotency-Key header of a request with that hash. It returns nil if there is none.
func readIdempotencyKey(cl *core.Call, hash string) (*entry.Idempotency, error) {
	values := cl.R.Header.Values("Idempotency-Key")
	if len(values) == 0 {
		return nil, nil
	}
	key := values[0]
	isUnprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if len(values) > 1 || key == "" || len(key) > 255 || strings.ContainsFunc(key, isUnprintable) {
		p := api.NewProblem("invalid_header", "The Idempotency-Key header must appear once and contain 1 to 255 printable ASCII characters.")
		p.Field = "Idempotency-Key"
		return nil, p
	}
	return &entry.Idempotency{Key: key, Request: hash}, nil
}

// durationFields lists the durations that a request can contain, and the times that they stand for. start_in comes
// first, because "for" counts from its result.
var durationFields = []struct {
	duration  string
	time      string
	fromStart bool // the duration counts from starts_at
	inParams  bool // the time is a member of params
}{
	{duration: "start_in", time: "starts_at"},
	{duration: "for", time: "expires_at", fromStart: true},
	{duration: "review_in", time: "review_by"},
	{duration: "acknowledge_in", time: "acknowledge_by", inParams: true},
}

// resolveDurations replaces the durations in a correction's JSON by times, so that later code only handles times. The
// server does this because a client's clock may be hours off. Malformed data is returned unchanged, and
// correction.Parse reports what is wrong with it.
func resolveDurations(data []byte, now time.Time) ([]byte, error) {
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil {
		return data, nil
	}
	changed := false
	for _, field := range durationFields {
		from := now
		if start := body["starts_at"]; field.fromStart && start != nil && json.Unmarshal(start, &from) != nil {
			return data, nil
		}
		text, given := body[field.duration]
		if !given {
			continue
		}
		var duration correction.Duration
		if err := json.Unmarshal(text, &duration); err != nil || duration <= 0 {
			return nil, api.BadField(field.duration, "The value must be a positive duration, such as 90s, 15m, 2h or 7d.")
		}
		parent := body
		path := field.time
		if field.inParams {
			parent = nil
			if params := body["params"]; params != nil && json.Unmarshal(params, &parent) != nil {
				return data, nil
			}
			if parent == nil {
				parent = map[string]jsontext.Value{}
			}
			path = "params." + path
		}
		if parent[field.time] != nil {
			return nil, api.BadField(field.duration, "The fields "+field.duration+" and "+path+" set the same time. Use only one of them.")
		}
		at, err := json.Marshal(from.Add(time.Duration(duration)).UTC())
		if err != nil {
			return nil, api.BadField(field.duration, "The duration ends too far in the future. Use a shorter duration.")
		}
		parent[field.time] = at
		if field.inParams {
			body["params"], err = json.Marshal(parent)
			if err != nil {
				return nil, err
			}
		}
		delete(body, field.duration)
		changed = true
	}
	if !changed {
		return data, nil
	}
	return json.Marshal(body)
}
