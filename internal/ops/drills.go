package ops

import (
	"net/http"

	"andon/api"
	"andon/authority"
	"andon/internal/domain/preparation/drill"
)

// Drills and conformance checks.

var (
	mayStartDrills = allow("drill.start", Actors)
	mayReadDrills  = allow("drill.read", authority.All)
)

var drillID = inPath("id", "ID of the drill")

var StartDrill = declare[api.NewDrill, api.Drill](Spec{
	Route:      "POST /drills",
	ID:         "startDrill",
	Summary:    "Start a halt drill or a tabletop exercise",
	Details:    "The drill runs in the background on the control plane. Poll the drill until its state is no longer running.",
	Permission: mayStartDrills,
	Status:     http.StatusCreated,
	Returns:    "The drill that was started",
})

var RecordDrill = declare[api.DrillResult, api.Drill](Spec{
	Route:      "POST /drills/results",
	ID:         "recordDrill",
	Summary:    "Record the result of a backup, restore, machine or fallback drill",
	Permission: mayStartDrills,
	Command:    "drill.record",
	Status:     http.StatusCreated,
})

var EndDrill = declare[None, api.Drill](Spec{
	Route:      "POST /drills/{id}/end",
	ID:         "endDrill",
	Summary:    "End a drill now",
	Details:    "Ending a tabletop exercise scores it. Ending a halt drill or a conformance check aborts it.",
	Permission: mayStartDrills,
	Command:    "drill.end",
	Params:     []Param{drillID},
})

var StartConformanceCheck = declare[api.NewConformanceRun, api.ConformanceRun](Spec{
	Route:      "POST /conformance-checks",
	ID:         "startConformanceCheck",
	Summary:    "Start a conformance check and stop the model andon-check",
	Details:    "The check is recorded as a drill. It is aborted unless you send its result within 30 seconds.",
	Permission: mayStartDrills,
	Command:    "drill.check",
	Status:     http.StatusCreated,
	Returns:    "Gateways enforce the stop",
})

var LiftConformanceStop = declare[None, api.Drill](Spec{
	Route:      "POST /conformance-checks/{id}/lift",
	ID:         "liftConformanceStop",
	Summary:    "Lift the stop of a conformance check",
	Permission: mayStartDrills,
	Command:    "drill.check_lift",
	Params:     []Param{drillID},
})

var RecordConformanceCheck = declare[api.ConformanceOutcome, api.ConformanceResult](Spec{
	Route:      "POST /conformance-checks/{id}/result",
	ID:         "recordConformanceCheck",
	Summary:    "Record the result of a conformance check",
	Details:    "The level applies to each gateway that recorded a request during the check's stop.",
	Permission: mayStartDrills,
	Command:    "drill.check_result",
	Params:     []Param{drillID},
})

var ListDrills = declare[None, api.DrillList](Spec{
	Route:      "GET /drills",
	ID:         "listDrills",
	Summary:    "List drills, newest first, and when the next ones are due",
	Permission: mayReadDrills,
	Params: []Param{
		query("what", "return only drills of this kind", drill.Listed...),
		query("after", "drill ID to continue after, from the next field of the previous page"),
		drillPageSize,
	},
})

var GetDrill = declare[None, api.Drill](Spec{
	Route:      "GET /drills/{id}",
	ID:         "getDrill",
	Summary:    "Get a drill, compared with the previous one",
	Permission: mayReadDrills,
	Params:     []Param{drillID},
})
