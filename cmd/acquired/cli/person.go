package cli

import (
	"context"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/client"
	"acquired/client/person"
	pb "acquired/proto/acquired/v1"
)

// FindPerson returns the path of the user with a login, an e-mail address or a full name. A path, and an
// empty name, are returned as they are.
func FindPerson(ctx context.Context, c *client.Client, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	return person.Find(ctx, c.People, name)
}

// FindPeople returns a match for each name. person.Refusal explains one without a user.
func FindPeople(ctx context.Context, c *client.Client, names []string) ([]*pb.PersonMatch, error) {
	return person.Match(ctx, c.People, names)
}

// personFields are the fields of requests that hold existing principals.
var personFields = strings.Fields("principal manager member members person asker")

// findPeopleIn replaces the names of people in a request by their paths.
func findPeopleIn(ctx context.Context, c *client.Client, request protoreflect.Message) error {
	for _, name := range personFields {
		field := request.Descriptor().Fields().ByName(protoreflect.Name(name))
		if field == nil || field.Kind() != protoreflect.StringKind || !request.Has(field) {
			continue
		}
		if !field.IsList() {
			found, err := FindPerson(ctx, c, request.Get(field).String())
			if err != nil {
				return err
			}
			request.Set(field, protoreflect.ValueOfString(found))
			continue
		}
		list := request.Mutable(field).List()
		for i := range list.Len() {
			found, err := FindPerson(ctx, c, list.Get(i).String())
			if err != nil {
				return err
			}
			list.Set(i, protoreflect.ValueOfString(found))
		}
	}
	return nil
}
