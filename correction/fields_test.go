package correction

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFields_EveryFieldHasOneCompleteRow(t *testing.T) {
	t.Parallel()
	typ := reflect.TypeFor[Correction]()
	rows := map[string]int{}
	for f := range Fields() {
		rows[f.Name]++
		if f.index < 0 {
			t.Fatalf("the row %s has no field in Correction", f.Name)
		}
		if !slices.Contains([]FieldClass{NoteField, ScheduleField, EffectField, DerivedField}, f.Class) {
			t.Errorf("%s needs exactly one class", f.Name)
		}
		isText := typ.Field(f.index).Type == reflect.TypeFor[string]()
		if f.MaxBytes > 0 && !isText {
			t.Errorf("%s is not a text, so it cannot have MaxBytes", f.Name)
		}
		if isText && !f.ReadOnly && (f.MaxBytes == 0 || f.Label == "" || f.FlagHelp == "") {
			t.Errorf("%s is a text, so it needs MaxBytes, Label and FlagHelp", f.Name)
		}
	}
	for i, name := range jsonNames(typ) {
		if rows[name] != 1 {
			t.Errorf("Correction.%s has %d rows in the table in fields.go, want 1", typ.Field(i).Name, rows[name])
		}
	}
}

func TestFields_TextsAreBounded(t *testing.T) {
	t.Parallel()
	c := valid(Access)
	for f, text := range c.Texts() {
		before := *text
		*text = strings.Repeat("x", f.MaxBytes+1)
		if err, _ := c.Validate(time.Time{}).(*FieldError); err == nil || err.Field != f.Name {
			t.Errorf("Validate with a %s that is too long = %v, want an error about that field", f.Name, err)
		}
		*text = before
	}
}

func TestWithout_ClearsOnlyTheGivenClasses(t *testing.T) {
	t.Parallel()
	at := time.Unix(1, 0)
	c := Correction{ID: "c-1", Kind: Stop, Fallback: "small", ExpiresAt: at, Reason: "why", Links: []string{"org=acme"}}
	for classes, want := range map[FieldClass]Correction{
		NoteField | DerivedField: {Kind: Stop, Fallback: "small", ExpiresAt: at},
		^EffectField:             {Kind: Stop, Fallback: "small"},
		^NoteField:               {Reason: "why"},
	} {
		if got := c.Without(classes); !reflect.DeepEqual(got, want) {
			t.Errorf("Without(%04b) = %+v, want %+v", classes, got, want)
		}
	}
}

func TestDimensions_EveryListOfAScopeHasItsRow(t *testing.T) {
	t.Parallel()
	typ := reflect.TypeFor[Scope]()
	dims := slices.Collect(AllDims.Each())
	for i, name := range jsonNames(typ) {
		if typ.Field(i).Type != reflect.TypeFor[[]string]() {
			continue
		}
		at := slices.IndexFunc(dims, func(d Dimension) bool { return d.Name() == name })
		if at < 0 {
			t.Errorf("Scope.%s has no row in dimensionTable", typ.Field(i).Name)
			continue
		}
		var s Scope
		reflect.ValueOf(&s).Elem().Field(i).Set(reflect.ValueOf([]string{name}))
		if d := dims[at]; !slices.Equal(*s.Values(d), []string{name}) || !s.Has(d) || s.Has(^d) {
			t.Errorf("the row %s does not lead to Scope.%s", name, typ.Field(i).Name)
		}
	}
}

func TestScope_OnlyAndWithout(t *testing.T) {
	t.Parallel()
	models, orgs, lists := []string{"large"}, []string{"acme"}, []string{"abusers"}
	s := Scope{Models: models, Orgs: orgs, Lists: lists, When: "true", Unknown: include}
	if got, want := s.Only(CallerDims), (Scope{Orgs: orgs, Lists: lists}); !reflect.DeepEqual(got, want) {
		t.Errorf("Only(CallerDims) = %+v, want %+v", got, want)
	}
	if got, want := s.Without(CallerDims), (Scope{Models: models, When: "true", Unknown: include}); !reflect.DeepEqual(got, want) {
		t.Errorf("Without(CallerDims) = %+v, want %+v", got, want)
	}
	if s.HasOnly(AllDims) {
		t.Error("HasOnly ignores the expression")
	}
	if s.When = ""; !s.HasOnly(DimModels|CallerDims) || s.HasOnly(DimModels|DimOrgs) {
		t.Error("HasOnly does not compare the dimensions")
	}
}

func TestAction_EveryAction(t *testing.T) {
	t.Parallel()
	examples := map[Action]Correction{
		ActionStop:      {Kind: Stop, Params: Params{Level: "L3"}},
		ActionBlock:     {Kind: Access, Params: Params{Mode: "block"}},
		ActionAllowOnly: {Kind: Access, Params: Params{Mode: "allow_only"}},
		ActionProhibit:  {Kind: Use, Params: Params{UseCase: "medical", Action: "block"}},
		ActionDisable:   {Kind: Capability, Params: Params{Disable: []string{"tools"}}},
		ActionClamp:     {Kind: Capability, Params: Params{Clamp: map[string]float64{"output_tokens": 5}}},
		ActionFilter:    {Kind: Capability, Params: Params{Filter: &Filter{}}},
		ActionPin:       {Kind: Capability, Params: Params{Pin: "v1"}},
		ActionInstruct:  {Kind: Capability, Params: Params{Instruct: &Instruction{Add: "Be brief."}}},
		ActionLimit:     {Kind: Rate, Params: Params{Metric: "requests"}},
	}
	for _, info := range Catalogue() {
		for _, command := range info.Kind.Commands() {
			if c := examples[Action(command)]; c.Kind != info.Kind || c.Command() != command {
				t.Errorf("the example of %s has kind %q and action %q", command, c.Kind, c.Action())
			}
		}
	}
	if got := (&Correction{Kind: "later"}).Action(); got != "later" {
		t.Errorf("the action of an unknown kind is %q, want its name", got)
	}
}
