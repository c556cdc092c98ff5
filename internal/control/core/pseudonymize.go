package core

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/order"
	"andon/plan"
	"andon/playbook"
)

// Pseudonymizer keeps the user IDs of commands out of the ledger, by replacing them before a command is decided.
// It finds them by their types, so a new request with a scope or a subject needs no code. A nil Pseudonymizer changes
// nothing. Its methods must be called without mu.
type Pseudonymizer struct {
	Own Pseudonyms // The installation's pseudonyms. They are nil until a starting control plane has derived them.

	// IsShared reports whether all connected gateways use Own too. It takes mu.
	IsShared func() bool

	// ListScoped returns the users in the scopes of the corrections that some records are or refer to. It takes mu.
	ListScoped func(ids []string) []string

	typed map[string]string // The IDs that it has replaced, by pseudonym.
}

// revealTyped puts the IDs that it has replaced back into a text for the operator who has typed them. A command in
// that text then also works on a list of names.
func (p *Pseudonymizer) revealTyped(text string) string {
	return pseudonymPattern.ReplaceAllStringFunc(text, func(match string) string {
		if typed := p.typed[strings.Trim(match, "'")]; plainID.MatchString(typed) {
			return typed
		}
		return match
	})
}

// writeWarning encodes a warning with the IDs that the request has typed.
func (p *Pseudonymizer) writeWarning(encoder *jsontext.Encoder, warning api.Warning) error {
	type plainWarning api.Warning // Encoding it does not call this function again.
	warning.Detail = p.revealTyped(warning.Detail)
	return json.MarshalEncode(encoder, plainWarning(warning))
}

// plainID matches the IDs that need no quotes anywhere in a command.
var plainID = regexp.MustCompile(`^\w[\w.@+-]*$`)

// pseudonymPattern matches a pseudonym, with the quotes that it has as the operand of a command.
var pseudonymPattern = regexp.MustCompile(`'~~?[0-9a-f]{16}'|~~?[0-9a-f]{16}`)

// hasSharedKey reports whether gateways will recognize the pseudonyms.
func (p *Pseudonymizer) hasSharedKey() bool { return p.Own != nil && p.IsShared() }

// User returns the pseudonym of a user, for a record or a search.
func (p *Pseudonymizer) User(user string) string {
	if p == nil || p.Own == nil || correction.FoldUser(user) == "" {
		return user
	}
	return correction.PseudonymOf(user, p.Own.Of)
}

// SealKey returns an API key with the pseudonym of its user, whose ID only gateways read.
func (p *Pseudonymizer) SealKey(k order.Key) order.Key {
	if p == nil || k.User == "" || !p.hasSharedKey() {
		return k
	}
	return k.SealUser(p.Own.Key(), p.User(k.User))
}

// Apply replaces the user IDs in the value that v points to. The value must share no memory with the state.
// An ID that the value names as a user is also replaced in its reasons, titles and other free texts.
func (p *Pseudonymizer) Apply(v any) error {
	if p == nil {
		return nil
	}
	_, err := p.apply(v, nil)
	return err
}

// ApplyToPlaybook is Apply for a playbook whose variables were filled in. It returns the variables to record.
func (p *Pseudonymizer) ApplyToPlaybook(filled *playbook.Playbook, vars map[string]string) (map[string]string, error) {
	if p == nil {
		return vars, nil
	}
	users, err := p.apply(filled, slices.Concat(splitValues(vars["user"]), splitValues(vars["users"])))
	recorded := maps.Clone(vars)
	for name, value := range vars {
		values := splitValues(value)
		if slices.ContainsFunc(values, func(v string) bool { return users[v] == "" }) {
			continue
		}
		recorded[name] = strings.Join(slicesx.Map(values, p.User), ",")
	}
	return recorded, err
}

func splitValues(list string) []string {
	return slicesx.Map(strings.Split(list, ","), strings.TrimSpace)
}

// apply is Apply with further IDs to replace in texts. It returns the pseudonyms of all IDs that it has found.
func (p *Pseudonymizer) apply(v any, more []string) (map[string]string, error) {
	if p.Own == nil {
		return nil, nil
	}
	r := &userReplacer{Pseudonymizer: p, found: map[string]string{}, isShared: sync.OnceValue(p.IsShared)}
	for _, user := range more {
		r.replace(user, false)
	}
	visitStructs(reflect.ValueOf(v), r.replaceFields)
	if r.err != nil || len(r.found) == 0 {
		return nil, r.err
	}
	visitStructs(reflect.ValueOf(v), r.replaceTexts)
	return r.found, nil
}

// visitStructs calls visit for every struct in a value, outer ones first. It does not look into maps and interfaces.
func visitStructs(v reflect.Value, visit func(reflect.Value)) {
	switch v.Kind() {
	case reflect.Pointer:
		visitStructs(v.Elem(), visit)
	case reflect.Slice:
		if kind := v.Type().Elem().Kind(); kind != reflect.Struct && kind != reflect.Pointer {
			return
		}
		for i := range v.Len() {
			visitStructs(v.Index(i), visit)
		}
	case reflect.Struct:
		visit(v)
		for _, field := range v.Fields() {
			if field.CanSet() {
				visitStructs(field, visit)
			}
		}
	}
}

// userReplacer is the state of one call of Apply.
type userReplacer struct {
	*Pseudonymizer
	found     map[string]string // The pseudonyms, by ID.
	variables []string          // The references to playbook variables that stand for whole users.
	isShared  func() bool       // Otherwise scopes keep their IDs, so that gateways still enforce them.
	err       error
}

// replace returns the pseudonym of a user. It leaves a value alone that validation has to report.
func (r *userReplacer) replace(user string, exact bool) string {
	switch {
	case strings.Contains(user, "__:value"):
		r.variables = append(r.variables, user)
		return user
	case correction.FoldUser(user) == "", correction.IsPseudonym(user):
		return user
	case correction.IsExactPseudonym(user) && exact:
		return user
	case correction.IsExactPseudonym(user):
		return r.User(user)
	}
	r.found[user] = r.User(user)
	pseudonym := r.found[user]
	if exact {
		pseudonym = correction.ExactPseudonym(user, r.Own.Of)
	}
	if r.typed == nil {
		r.typed = map[string]string{}
	}
	r.typed[pseudonym] = user
	return pseudonym
}

// replaceFields replaces the IDs in those fields of a struct that hold users.
func (r *userReplacer) replaceFields(v reflect.Value) {
	switch x := v.Addr().Interface().(type) {
	case *incident.Subject:
		for i, user := range x.Users {
			x.Users[i] = r.replace(user, false)
		}
	case *incident.SignalSpec:
		var data struct {
			User string `json:"user"`
		}
		if json.Unmarshal(x.Data, &data) == nil {
			r.replace(data.User, false)
		}
	case *plan.Trigger:
		r.replaceWhere(x.Where)
	case *plan.NextSignal:
		r.replaceWhere(x.Where)
	case *playbook.Playbook:
		r.replaceDefaults(x)
	case *api.NewExcept:
		if x.FromScope { // These users only select values that the scope has already, which can be IDs.
			r.noteUsers(&x.Except)
			return
		}
	case *api.ChangeAsk:
		if x.FromScope {
			return
		}
	}
	r.replaceScopes(v)
}

func (r *userReplacer) noteUsers(s *correction.Scope) {
	for _, user := range s.Users {
		r.replace(user, false)
	}
}

func (r *userReplacer) replaceWhere(where map[string]string) {
	if user, ok := where["user"]; ok {
		where["user"] = r.replace(user, false)
	}
}

// replaceDefaults replaces the defaults of the variables that stand for users. An exact pseudonym works both in a
// scope and in an exception.
func (r *userReplacer) replaceDefaults(p *playbook.Playbook) {
	r.variables = nil
	visitStructs(reflect.ValueOf(p), r.replaceScopes)
	for i := range p.Vars {
		v := &p.Vars[i]
		if !slices.Contains(r.variables, "__"+v.Name+"__:value") {
			continue
		}
		users := []string{v.Default}
		if v.List {
			users = splitValues(v.Default)
		}
		v.Default = strings.Join(slicesx.Map(users, func(user string) string { return r.replace(user, true) }), ",")
	}
}

// replaceScopes replaces the IDs in the scopes among a struct's fields. A scope exempts users if it is called Except,
// or Who as in a stage. The Params beside it say whether it is an allowlist.
func (r *userReplacer) replaceScopes(v reflect.Value) {
	scopes := map[string]*correction.Scope{}
	allows := false
	for i := range v.NumField() {
		field := reflect.Indirect(v.Field(i))
		if !field.CanSet() {
			continue
		}
		switch x := field.Addr().Interface().(type) {
		case *correction.Scope:
			scopes[strings.ToLower(v.Type().Field(i).Name)] = x
		case *correction.Params:
			allows = x.Mode == "allow_only"
		}
	}
	for name, scope := range scopes {
		replaced, err := scope.ReplaceUsers(name == "except" || name == "who", allows, func(user string, exact bool) string {
			isKeyID := state.Number(user, "k-") > 0 // It is in the ledger anyway, and a warning points the mistake out.
			if isKeyID || !r.isShared() {
				return user
			}
			return r.replace(user, exact)
		})
		if err != nil {
			r.err = cmp.Or[error](r.err, api.BadField(name+".when", "The setting control.pseudonymize_users is on, and "+err.Error()+"."))
			continue
		}
		*scope = replaced
	}
}

// freeTexts are the names of the fields in which known IDs are replaced. Texts for callers, such as a public reason,
// keep them, because callers know nothing of pseudonyms.
var freeTexts = []string{"Reason", "Title", "Summary", "Text", "Description", "Do", "Question", "Group", "Statement"}

// listFreeTexts returns the fields of a struct that hold free text.
func listFreeTexts(v reflect.Value) (fields []reflect.Value) {
	for i := range v.NumField() {
		declared := v.Type().Field(i)
		isChoice := declared.Tag.Get("enum") != ""
		if declared.Type.Kind() == reflect.String && !isChoice && slices.Contains(freeTexts, declared.Name) {
			fields = append(fields, v.Field(i))
		}
	}
	return fields
}

// replaceTexts replaces the IDs that were found in the free texts of a struct.
func (r *userReplacer) replaceTexts(v reflect.Value) {
	for _, field := range listFreeTexts(v) {
		field.SetString(r.replaceInText(field.String()))
	}
	signal, isSignal := v.Addr().Interface().(*incident.SignalSpec)
	if !isSignal {
		return
	}
	signal.Data = r.replaceInData(signal.Data)
	if signal.Type != "alert.firing" { // An alert is resolved by its key alone, without a subject.
		signal.Dedup = r.replaceInText(signal.Dedup)
	}
}

// minIDInText is the length of the shortest ID that is replaced in free text. A shorter one, such as 42 or bob, could
// be an ordinary word or number.
const minIDInText = 4

// replaceInText replaces the IDs that were found wherever they are whole words.
func (r *userReplacer) replaceInText(text string) string {
	var users []string
	for user := range r.found {
		if len(user) >= minIDInText && strings.Contains(text, user) {
			users = append(users, user)
		}
	}
	slices.SortFunc(users, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }) // One may contain another.
	for _, user := range users {
		text = replaceWord(text, user, r.found[user])
	}
	return text
}

// ReplaceUserInText replaces a user's ID in a text, unless the ID is so short that it could be an ordinary word.
func ReplaceUserInText(text, user, pseudonym string) string {
	if len(user) < minIDInText {
		return text
	}
	return replaceWord(text, user, pseudonym)
}

func replaceWord(text, word, with string) string {
	isInWord := func(c rune, _ int) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) }
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, word)
		out.WriteString(before)
		if !found {
			return out.String()
		}
		if isInWord(utf8.DecodeLastRuneInString(out.String())) || isInWord(utf8.DecodeRuneInString(after)) {
			out.WriteString(word)
		} else {
			out.WriteString(with)
		}
		text = after
	}
}

// replaceInData replaces the IDs in the strings of a signal's data. It returns invalid data unchanged.
func (r *userReplacer) replaceInData(data jsontext.Value) jsontext.Value {
	in := jsontext.NewDecoder(strings.NewReader(string(data)))
	out := new(strings.Builder)
	encoder := jsontext.NewEncoder(out)
	for out.Len() == 0 || in.StackDepth() > 0 {
		token, err := in.ReadToken()
		if err != nil {
			return data
		}
		kind, length := in.StackIndex(in.StackDepth())
		isName := kind == '{' && length%2 == 1
		if token.Kind() == '"' && !isName {
			token = jsontext.String(cmp.Or(r.found[token.String()], r.replaceInText(token.String())))
		}
		if encoder.WriteToken(token) != nil {
			return data
		}
	}
	return jsontext.Value(strings.TrimSpace(out.String()))
}
