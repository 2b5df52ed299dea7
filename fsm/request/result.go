package request

import (
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/command"
)

const (
	// resultFormat is the first format in which an approved request keeps the ids from its command's response.
	resultFormat = 6
	maxResultIDs = 1000
)

// recordResult stores the ids from the approved command's response, so that the asker can find what the command
// created. The rest of the response is dropped, because it can contain data that only the approver may see.
func (r *request) recordResult(tx *command.Tx, answer proto.Message) {
	if tx.Format < resultFormat {
		return
	}
	response := answer.ProtoReflect()
	r.addResultID(response)
	for field := range setFields(response) {
		if field.Kind() != protoreflect.MessageKind || field.IsMap() {
			continue
		}
		for _, value := range valuesOf(response, field) {
			r.addResultID(value.Message())
		}
	}
}

// addResultID keeps a message's id if it has a form that the cluster assigns, such as 7 or 81.2. Other ids are free text.
func (r *request) addResultID(m protoreflect.Message) {
	field := m.Descriptor().Fields().ByName("id")
	if field == nil || len(r.resultIDs) == maxResultIDs {
		return
	}
	id := m.Get(field).String()
	_, isID := command.ParseID(id)
	if _, err := strconv.ParseUint(id, 10, 64); isID || err == nil {
		r.resultIDs = append(r.resultIDs, id)
	}
}
