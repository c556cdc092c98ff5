package api

import "time"

// ActuatorState is the state of an actuator's target.
type ActuatorState string

// The states of a target.
const (
	ActuatorEnabled  ActuatorState = "enabled"
	ActuatorDisabled ActuatorState = "disabled"
	ActuatorUnknown  ActuatorState = "unknown"
)

// Actuator is a switch for something that gateways cannot stop, such as a model server.
type Actuator struct {
	Name      string        `json:"name"`
	Driver    string        `json:"driver" enum:"kubernetes,http,command,none"` // none: it was removed from the settings before it was enabled again
	Desired   ActuatorState `json:"desired,omitempty" enum:"enabled,disabled"`  // what the last command asked for; missing: there was no command
	State     ActuatorState `json:"state" enum:"enabled,disabled,unknown"`      // what the last check observed; unknown if it failed or is too old
	CheckedAt time.Time     `json:"checked_at,omitzero"`                        // when that check began
	Error     string        `json:"error,omitempty"`                            // why the last action or check failed

	Confirmed bool `json:"confirmed"`          // a check after the last command observed the desired state, and the last check still does
	Pending   bool `json:"pending,omitzero"`   // Andon is repeating the action until it observes the desired state
	Overdue   bool `json:"overdue,omitzero"`   // that has taken longer than the timeout, or the disabled target came back
	Suspended bool `json:"suspended,omitzero"` // audit log entries were lost, so Andon only observes until an operator repeats the command

	Comebacks int `json:"comebacks,omitzero"` // how often the target came back since it was set to disabled

	Models   []string  `json:"models,omitempty"` // models that disabling stops first
	Stops    []string  `json:"stops,omitempty"`  // active hard stops of these models
	By       string    `json:"by,omitempty"`     // name of the operator who gave the last command
	Since    time.Time `json:"since,omitzero"`   // when it was given
	Reason   string    `json:"reason,omitempty"`
	Incident string    `json:"incident,omitempty"`

	Assessments map[string]*Assessment `json:"assessments,omitempty"` // of each of Stops, by ID: whether gateways are known to enforce it

	Unstopped []UnstoppedModel `json:"unstopped,omitempty"` // models that disabling could not stop, or would not be able to stop
	Warning   string           `json:"warning,omitempty"`   // set if a standby control plane lacks this actuator, or defines it differently
}

// UnstoppedModel is a model of an actuator that Andon cannot stop at the gateways. That never prevents disabling the target.
type UnstoppedModel struct {
	Model  string `json:"model"`
	Served bool   `json:"served,omitzero"` // gateways know the model, so they keep accepting its requests
	Detail string `json:"detail"`          // why the stop is refused
}

// ActuatorList has the actuators in the order of the settings.
type ActuatorList struct {
	Actuators []Actuator `json:"actuators"`
}

// ActuatorCommand disables or enables an actuator.
type ActuatorCommand struct {
	Reason   string `json:"reason"`
	Incident string `json:"incident,omitempty"` // default: the incident of the disable that is still active
}

// ActuatorPreview says what a command would do.
type ActuatorPreview struct {
	Actuator Actuator `json:"actuator"`
	Steps    []string `json:"steps"` // what Andon would do, in order
	Trial    *Trial   `json:"trial"`
}
