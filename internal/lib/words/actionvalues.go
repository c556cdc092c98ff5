package words

import "slices"

// NamedValue is one value of an action, such as the model to stop. Several values can have the same name.
type NamedValue struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// New returns the action of a verb that needs no record. Add its values with methods such as Flag and Operand. Each of
// them returns a new action, and also writes the value into Args in the form that the command expects.
func (v Verb) New() *Action { return &Action{Verb: v} }

// addValues returns a copy of an action with further values, and with the arguments that express them.
func (a *Action) addValues(name string, values []string, args ...string) *Action {
	longer := *a
	if len(values) == 0 {
		return &longer
	}
	longer.Values = slices.Clone(a.ListValues())
	for _, value := range values {
		longer.Values = append(longer.Values, NamedValue{Name: name, Value: value})
	}
	longer.Args = slices.Concat(a.Args, args)
	return &longer
}

// Flag adds a value that the command takes as --name VALUE. It repeats the flag for several values.
func (a *Action) Flag(name string, values ...string) *Action {
	dashes := "--"
	if len(name) == 1 {
		dashes = "-"
	}
	var args []string
	for _, value := range values {
		args = append(args, dashes+name, value)
	}
	return a.addValues(name, values, args...)
}

// OptionalFlag is Flag, but adds nothing if the value is empty.
func (a *Action) OptionalFlag(name, value string) *Action {
	if value == "" {
		return a.addValues(name, nil)
	}
	return a.Flag(name, value)
}

// ListFlag adds values that the command takes as --name A,B.
func (a *Action) ListFlag(name string, values ...string) *Action {
	return a.addValues(name, values, "--"+name, JoinValues(values))
}

// Switch adds the value "true" for a flag that takes no argument, such as --preview.
func (a *Action) Switch(name string) *Action { return a.addValues(name, []string{"true"}, "--"+name) }

// Operand adds values that the command recognizes by their position. The IDs of further records have the name "id".
func (a *Action) Operand(name string, values ...string) *Action {
	return a.addValues(name, values, values...)
}

// FreeOperand adds a command's only operand, which may look like a flag. Add it last.
func (a *Action) FreeOperand(name, value string) *Action {
	longer := a.addValues(name, []string{value})
	longer.Args = Operands([]string{value}, a.Args...)
	return longer
}

// Select adds values of a scope's dimension in the form of the function Flag, such as --org acme,globex.
func (a *Action) Select(dimension string, values ...string) *Action {
	return a.addValues(dimension, values, Flag(dimension, values...)...)
}

// Condition adds values of a scope's dimension as one condition, such as org=acme,globex.
func (a *Action) Condition(dimension string, values ...string) *Action {
	return a.addValues(dimension, values, Condition(dimension, values...))
}

// Conditions adds a condition for each value, such as org=acme org=globex.
func (a *Action) Conditions(dimension string, values ...string) *Action {
	var args []string
	for _, value := range values {
		args = append(args, Condition(dimension, value))
	}
	return a.addValues(dimension, values, args...)
}

// Bare adds values of the dimension that the command assumes, as stop assumes a model.
func (a *Action) Bare(dimension string, values ...string) *Action {
	var args []string
	for _, value := range values {
		args = append(args, Bare(dimension, value))
	}
	return a.addValues(dimension, values, args...)
}

// ListValues returns all values of an action, even if it comes from a release that sent only Args. a may be nil.
func (a *Action) ListValues() []NamedValue {
	if a == nil {
		return nil
	}
	if len(a.Values) == 0 {
		return a.parseLegacyArgs()
	}
	return a.Values
}

// List returns the values with a name.
func (a *Action) List(name string) (values []string) {
	for _, v := range a.ListValues() {
		if v.Name == name {
			values = append(values, v.Value)
		}
	}
	return values
}

// Get returns the first value with a name, or "".
func (a *Action) Get(name string) string {
	values := a.List(name)
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// Has reports whether an action has a value with a name.
func (a *Action) Has(name string) bool { return len(a.List(name)) > 0 }

// ListIDs returns the IDs of all records that an action acts on.
func (a *Action) ListIDs() []string {
	if a == nil || a.ID == "" {
		return a.List("id")
	}
	return append([]string{a.ID}, a.List("id")...)
}
