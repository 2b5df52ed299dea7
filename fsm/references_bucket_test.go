package fsm_test

import (
	"acquired/fsm/bucket"
	"acquired/fsm/fsmtest"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// placeAndRemoveDataset checks that a removed dataset frees its prefix for a new one.
func (s *site) placeAndRemoveDataset() {
	fsmtest.Must(s.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "lab", Endpoint: "https://s3.example.org", AccessKeyId: "id"},
	})
	s.Leaf("/data/sky")
	if _, err := fsmtest.Do(s.Operator, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky"}); err != nil {
		s.violated("a new dataset cannot take the prefix of a removed one: %v", err)
	}
	s.Remove("/data/sky")
}
