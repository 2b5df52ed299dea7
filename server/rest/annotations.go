package rest

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file holds the parts of the OpenAPI document that the types in the .proto files do not express.

// enums lists the allowed values of string fields, keyed by Message.field. A leading space stands for the empty
// string. Only sets that never grow are listed, because a generated client would reject a value that a later
// release adds.
var enums = map[string]string{
	"AccountResponse.state":         " open frozen closed",
	"DocumentResponse.type":         " cheque invoice receipt refund exchange",
	"GrantAllocationRequest.at_end": " return carry-over",
	"HoldResponse.state":            " open captured released expired",
	"JobDependency.when":            " ok failed any",
	"JobDescription.outcome":        " succeeded failed cancelled expired",
	"JobDescription.state":          " waiting ready running ended",
	"JobsRequest.outcome":           " succeeded failed cancelled expired",
	"JobsRequest.state":             " waiting ready running ended",
	"NodeStatus.suffrage":           " voter nonvoter standby none",
	"OpenAccountRequest.kind":       " normal ephemeral transient",
	"ProjectAllocation.state":       " pending active ended cancelled",
	"PutMailServerRequest.tls":      " starttls implicit none",
	"SigningKey.state":              " published active retiring revoked",
	"UsagePlan.without_price":       " free fail",
	"UsageResult.state":             " counted duplicate failed refused",
}

// examples holds example values for string fields, keyed by Message.field or by the field's name alone.
var examples = map[string]string{
	"account": "/account/physics", "amount": "12.50", "asset": "USD", "available": "82.66", "balance": "82.66", "debit": "/account/physics",
	"manager": "/user/rosa", "month": "2027-01", "payer": "/account/physics", "plan": "basic", "principal": "/user/rosa",
	"project": "/project/physics", "queue": "/queue/short", "resource": "/resource/cluster", "role": "/role/physics",
	"BalanceRequest.path": "/account/physics", "OpenAccountRequest.path": "/account/physics", "CreateProjectRequest.path": "/project/physics",
	"Transfer.credit": "/account/shop", "Transfer.id": "order-77", "ShowJobRequest.id": "81234.2", "JobSpec.array": "1-500%20",
}

// mayBeEmpty matches the words in a field's comment that mark the field as optional.
var mayBeEmpty = regexp.MustCompile(`(?i)\b(empty|default|optional|without|only|instead|0 to|if)\b`)

// validWhenEmpty lists requests whose first field is optional, although its comment does not say so.
var validWhenEmpty = []protoreflect.Name{"CheckManyRequest", "ExportConfigRequest", "FindPeopleRequest", "InspectRequest"}

// isRequired reports whether a request is invalid without the field. Only the first field, which names the
// subject of the call, can be required. It is optional in a paged call, or if its comment says so. A test
// checks this by sending each such request empty.
func isRequired(f protoreflect.FieldDescriptor, comment string) bool {
	request := f.ContainingMessage()
	if !strings.HasSuffix(string(request.Name()), "Request") || slices.Contains(validWhenEmpty, request.Name()) {
		return false
	}
	isSubject := f.Index() == 0 && f.ContainingOneof() == nil
	isStringOrList := f.Kind() == protoreflect.StringKind || f.IsList()
	isPaged := request.Fields().ByName("cursor") != nil
	return isSubject && isStringOrList && !isPaged && !mayBeEmpty.MatchString(comment)
}

// isAlwaysSent reports whether the JSON of a response always has the field.
func isAlwaysSent(f protoreflect.FieldDescriptor) bool {
	message := f.ContainingMessage().Name()
	return strings.HasSuffix(string(message), "Response") && !f.HasPresence() && omittedIfEmpty[message] != f.Name()
}

// summaryOf returns the first sentence of the comment of a call, without the call's name.
func summaryOf(name protoreflect.Name, comment string) string {
	sentence, _, _ := strings.Cut(strings.TrimPrefix(comment, string(name)+" ")+" ", ". ")
	sentence = strings.TrimSpace(sentence)
	if sentence == "" {
		return string(name)
	}
	return strings.ToUpper(sentence[:1]) + sentence[1:]
}
