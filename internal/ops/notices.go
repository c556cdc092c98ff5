package ops

import (
	"net/http"

	"andon/api"
	"andon/api/openapi"
)

// Notices and contacts.

var (
	mayReadNotices  = allow("notice.read", Readers)
	mayReadContacts = allow("contact.read", Readers)
)

var (
	noticeID             = inPath("id", "The notice ID, such as n-1")
	noticeIncidentFilter = query("incident", "Only notices about this incident or correction")
	contactName          = inPath("name", "The contact's name in the plan")
	noticeToken          = inPath("token", "The token from the link in the notice")
)

var SendNotice = declare[api.NewNotice, api.Notice](Spec{
	Route:   "POST /notices",
	ID:      "sendNotice",
	Summary: "Send a notice to contacts or email addresses",
	Details: "Notices are delivered at least once, and in order within an incident. A contact that gets a notice about " +
		"an incident also gets a last notice when the restrictions end. A notice to authorities remains a draft " +
		"until a second operator approves it. In an exercise, only channels with exercise: true get the notice. " +
		"Without a text, customers whom different restrictions affect get separate notices.",
	Permission: allow("notice.send", Actors),
	Status:     http.StatusCreated,
})

var PreviewNotice = declare[api.NewNotice, api.NoticePreview](Spec{
	Route:      "POST /notices/preview",
	ID:         "previewNotice",
	Summary:    "Preview the text and recipients of a notice without sending it",
	Permission: allow("notice.preview", Readers),
	ReadOnly:   true,
})

var ListNotices = declare[None, api.NoticeList](Spec{
	Route:      "GET /notices",
	ID:         "listNotices",
	Summary:    "List notices, newest first",
	Permission: mayReadNotices,
	Params: []Param{
		noticeIncidentFilter,
		flag("waiting", "If true, only drafts that need approval"),
		flag("settled", "If true, first wait briefly for the notices that earlier commands have caused"),
		query("after", "Continue after this notice ID"),
		playbookPageSize,
	},
})

var ListUnanswered = declare[None, api.UnansweredList](Spec{
	Route:      "GET /notices/unanswered",
	ID:         "listUnanswered",
	Summary:    "List the contacts that have not acknowledged their latest notice, with their phone numbers",
	Permission: mayReadNotices,
	Params:     []Param{noticeIncidentFilter, flag("call", "If true, only contacts that could not be reached")},
})

var GetNotice = declare[None, api.Notice](Spec{
	Route:      "GET /notices/{id}",
	ID:         "getNotice",
	Summary:    "Get a notice with its deliveries",
	Permission: mayReadNotices,
	Params:     []Param{noticeID},
})

var ReleaseNotice = declare[None, api.Notice](Spec{
	Route:      "POST /notices/{id}/release",
	ID:         "releaseNotice",
	Summary:    "Approve a draft notice for sending",
	Permission: allow("notice.release", Deciders),
	Params:     []Param{noticeID},
})

var WithdrawNotice = declare[api.NoticeWithdrawal, api.Notice](Spec{
	Route:      "POST /notices/{id}/withdraw",
	ID:         "withdrawNotice",
	Summary:    "Withdraw a draft notice",
	Permission: allow("notice.withdraw", Deciders),
	Params:     []Param{noticeID},
})

var AnswerNotice = declare[api.NoticeAnswer, api.Notice](Spec{
	Route:      "POST /notices/{id}/answers",
	ID:         "answerNotice",
	Summary:    "Record that a contact has acknowledged a notice, for example by phone",
	Permission: allow("notice.answer", Actors),
	Params:     []Param{noticeID},
})

var ReportBounce = declare[api.Bounce, api.Notice](Spec{
	Route:      "POST /notices/bounces",
	ID:         "reportBounce",
	Summary:    "Report a bounced notice email",
	Permission: allow("notice.bounce", Actors),
	Returns:    "The notice that bounced",
	Responses: []Response{
		{Status: http.StatusNoContent, Text: "The email reports a delay or a success, not a failure"},
	},
})

var ResumeNotices = declare[api.NoticeResumption, None](Spec{
	Route:      "POST /notices/resume",
	ID:         "resumeNotices",
	Summary:    "Resume sending notices after restoring a backup",
	Permission: allow("notice.resume", commanders),
	Returns:    "Sending has resumed",
})

var ListContacts = declare[None, api.ContactList](Spec{
	Route:      "GET /contacts",
	ID:         "listContacts",
	Summary:    "List the contacts in the plan and the state of their channels",
	Permission: mayReadContacts,
})

var GetContact = declare[None, api.Contact](Spec{
	Route:      "GET /contacts/{name}",
	ID:         "getContact",
	Summary:    "Get a contact from the plan",
	Permission: mayReadContacts,
	Params:     []Param{contactName},
})

var GetContactSecret = declare[None, api.ContactSecret](Spec{
	Route:      "GET /contacts/{name}/secret",
	ID:         "getContactSecret",
	Summary:    "Get the secret that signs a contact's webhooks",
	Permission: allow("contact.secret", Administrators),
	Params:     []Param{contactName},
})

var TestContacts = declare[api.ContactTest, api.Notice](Spec{
	Route:      "POST /contact-tests",
	ID:         "testContacts",
	Summary:    "Send a test notice that contacts acknowledge to verify their addresses",
	Permission: allow("contact.test", Actors),
	Status:     http.StatusCreated,
})

var customerContactID = inPath("id", "The contact's ID, such as cc-1")

var CreateCustomerContact = declare[api.NewCustomerContact, api.CustomerContact](Spec{
	Route:      "POST /customer-contacts",
	ID:         "createCustomerContact",
	Summary:    "Add an email address at which a customer gets notices, without a plan",
	Permission: allow("contact.create", Actors),
	Status:     http.StatusCreated,
})

var ListCustomerContacts = declare[None, api.CustomerContactList](Spec{
	Route:      "GET /customer-contacts",
	ID:         "listCustomerContacts",
	Summary:    "List the customers' contacts outside the plan",
	Permission: mayReadContacts,
	Params:     []Param{query("org", "Only the contacts of this organization")},
})

var GetCustomerContact = declare[None, api.CustomerContact](Spec{
	Route:      "GET /customer-contacts/{id}",
	ID:         "getCustomerContact",
	Summary:    "Get a customer's contact, even if it was deleted",
	Permission: mayReadContacts,
	Params:     []Param{customerContactID},
})

var DeleteCustomerContact = declare[None, api.CustomerContact](Spec{
	Route:      "DELETE /customer-contacts/{id}",
	ID:         "deleteCustomerContact",
	Summary:    "Delete a customer's contact, so that it gets no more notices",
	Permission: allow("contact.delete", Actors),
	Params:     []Param{customerContactID},
})

var ShowNoticeToRecipient = declare[None, Raw](Spec{
	Route:   "GET /ack/{token}",
	AtRoot:  true,
	ID:      "showNoticeToRecipient",
	Summary: "Show a notice to its recipient, without changing anything",
	Open:    true,
	Params:  []Param{noticeToken},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "text/html"}, Text: "A page with the notice and a button to acknowledge it"},
	},
})

var AcknowledgeNotice = declare[None, Raw](Spec{
	Route:   "POST /ack/{token}",
	AtRoot:  true,
	ID:      "acknowledgeNotice",
	Summary: "Acknowledge a notice as its recipient",
	Open:    true,
	Command: "notice.acknowledge",
	Params:  []Param{noticeToken},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "text/html"}, Text: "The notice is acknowledged"},
	},
})
