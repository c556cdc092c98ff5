package ops

import (
	"andon/api"
	"andon/authority"
)

// Actuators.

var mayPreviewActuators = allow("actuator.preview", Actors)

var (
	actuatorName       = inPath("name", "The actuator's name")
	actuatorBreakGlass = flag("break_glass", "true: skip the approval rules in an emergency. Your team is alerted, and another operator reviews the action")
)

var ListActuators = declare[None, api.ActuatorList](Spec{
	Route:      "GET /actuators",
	ID:         "listActuators",
	Summary:    "List actuators with their desired and observed states",
	Permission: allow("actuator.read", authority.All),
})

var DisableActuator = declare[api.ActuatorCommand, api.Actuator](Spec{
	Route:      "POST /actuators/{name}/disable",
	ID:         "disableActuator",
	Summary:    "Disable an actuator",
	Details:    "The response comes before Andon acts. List the actuators until this one is confirmed.",
	Permission: allow("actuator.disable", Actors),
	Params:     []Param{actuatorName, actuatorBreakGlass},
})

var PreviewDisableActuator = declare[api.ActuatorCommand, api.ActuatorPreview](Spec{
	Route:      "POST /actuators/{name}/disable/preview",
	ID:         "previewDisableActuator",
	Summary:    "Preview the command to disable an actuator",
	Permission: mayPreviewActuators,
	Params:     []Param{actuatorName, previewBreakGlass},
})

var EnableActuator = declare[api.ActuatorCommand, api.Actuator](Spec{
	Route:            "POST /actuators/{name}/enable",
	ID:               "enableActuator",
	Summary:          "Enable an actuator",
	Details:          "The response comes before Andon acts. List the actuators until this one is confirmed.",
	Permission:       allow("actuator.enable", Actors),
	Params:           []Param{actuatorName, actuatorBreakGlass},
	MayNeedApprovals: true,
})

var PreviewEnableActuator = declare[api.ActuatorCommand, api.ActuatorPreview](Spec{
	Route:      "POST /actuators/{name}/enable/preview",
	ID:         "previewEnableActuator",
	Summary:    "Preview the command to enable an actuator",
	Permission: mayPreviewActuators,
	Params:     []Param{actuatorName, previewBreakGlass},
})
