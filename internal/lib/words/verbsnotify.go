package words

// Telling customers and authorities.
var (
	SendNotice          = NewVerb("notice.send", "notices", "send")
	ShowCustomerContact = NewVerb("customer_contact.show", "callers", "contacts", "show")
	ListIncidentFilings = NewVerb("filing.list_for_incident", "filings", "list")
	CreateFiling        = NewVerb("filing.create", "filings", "create")
)
