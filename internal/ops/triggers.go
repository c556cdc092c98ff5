package ops

import "andon/api"

// Triggers.

// MaxTriggerSubjects is the most subjects that are listed for one trigger.
const MaxTriggerSubjects = 1000000

var mayReadTriggers = allow("trigger.read", Readers)

var ListTriggers = declare[None, api.TriggerList](Spec{
	Route:      "GET /triggers",
	ID:         "listTriggers",
	Summary:    "List the plan's triggers, with their states and recent firings",
	Permission: mayReadTriggers,
})

var GetTrigger = declare[None, api.Trigger](Spec{
	Route:      "GET /triggers/{name}",
	ID:         "getTrigger",
	Summary:    "Get a trigger, with its states and recent firings",
	Permission: mayReadTriggers,
})

var ListTriggerSubjects = declare[None, api.TriggerSubjects](Spec{
	Route:      "GET /triggers/{name}/subjects",
	ID:         "listTriggerSubjects",
	Summary:    "List the models, organizations, users or API keys that a trigger fired for",
	Permission: mayReadTriggers,
	Params: []Param{
		query("since", "how far to look back, such as 7d or 12h; default 24h"),
		number("limit", "maximum number of results; default 1000", 1, MaxTriggerSubjects),
	},
})

var TestTrigger = declare[None, api.TriggerTest](Spec{
	Route:      "GET /triggers/{name}/test",
	ID:         "testTrigger",
	Summary:    "Replay stored signals to see when a trigger would have fired",
	Permission: mayReadTriggers,
	Params:     []Param{query("since", "how far to look back, such as 7d or 12h; default 30d")},
})

var TestTriggers = declare[api.NewTriggerTest, api.TriggerTests](Spec{
	Route:      "POST /triggers/test",
	ID:         "testTriggers",
	Summary:    "Test the triggers of the active plan or a draft plan against stored signals, without changing anything",
	Permission: mayReadTriggers,
	ReadOnly:   true,
})
