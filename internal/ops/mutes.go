package ops

import (
	"net/http"

	"andon/api"
)

// Mutes, and reviews of noisy signal sources.

var mayReadMutes = allow("mute.read", Readers)

var muteID = inPath("id", "The mute ID, such as m-1")

var CreateMute = declare[api.NewMute, api.Mute](Spec{
	Route:   "POST /mutes",
	ID:      "mute",
	Summary: "Mute alerts about matching cases for up to seven days",
	Details: "Signals are still counted, cases still open and triggers still fire. You cannot mute cases that are " +
		"SEV-1, SEV-2 or without a severity, or a type, source or model first seen less than a week ago.",
	Permission: allow("mute.create", Actors),
	Status:     http.StatusCreated,
})

var PreviewMute = declare[api.NewMute, api.MutePreview](Spec{
	Route:      "POST /mutes/preview",
	ID:         "previewMute",
	Summary:    "Preview which alerts a mute would have suppressed in the last seven days",
	Permission: allow("mute.preview", Readers),
})

var ListMutes = declare[None, api.MuteList](Spec{
	Route:      "GET /mutes",
	ID:         "listMutes",
	Summary:    "List active mutes, newest first",
	Permission: mayReadMutes,
	Params:     []Param{flag("all", "If true, also list up to 500 mutes that have ended")},
})

var GetMute = declare[None, api.Mute](Spec{
	Route:      "GET /mutes/{id}",
	ID:         "getMute",
	Summary:    "Get a mute and the alerts that it suppressed",
	Permission: mayReadMutes,
	Params:     []Param{muteID},
})

var EndMute = declare[api.MuteEnd, api.Mute](Spec{
	Route:      "POST /mutes/{id}/end",
	ID:         "endMute",
	Summary:    "End a mute now",
	Permission: allow("mute.end", Actors),
	Params:     []Param{muteID},
})

var ListDetectorTasks = declare[None, api.DetectorTaskList](Spec{
	Route:      "GET /signals/outcomes/tasks",
	ID:         "listDetectorTasks",
	Summary:    "List signal sources that need review because most of their last ten cases were false alarms",
	Permission: mayReadSignals,
})

var ReviewDetector = declare[api.DetectorReview, api.DetectorTaskList](Spec{
	Route:      "POST /signals/outcomes/reviews",
	ID:         "reviewDetector",
	Summary:    "Record that a noisy signal source was reviewed, which closes its task",
	Permission: allow("detector.review", Actors),
	Returns:    "The remaining review tasks",
})
