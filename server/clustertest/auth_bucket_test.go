package clustertest

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// bucketAccess uses a cluster without /resource/storage, so managing stores requires Admin on /resource.
func bucketAccess() map[string]access {
	storage := func(request proto.Message, granted answer) access {
		return access{request: fixed(request), operation: "Admin", path: "/resource", granted: granted}
	}
	unplaced := func(operation string, request proto.Message) access {
		return access{request: fixed(request), operation: operation, path: data, granted: answer{fault.Conflict, "is not placed"}}
	}
	noStore := answer{fault.NotFound, "store none not found"}
	return map[string]access{
		pb.Bucket_PutStore_FullMethodName:    storage(&pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}}, served),
		pb.Bucket_RemoveStore_FullMethodName: storage(&pb.RemoveStoreRequest{Name: "none"}, noStore),
		pb.Bucket_Stores_FullMethodName:      storage(&pb.StoresRequest{}, served),
		pb.Bucket_RotateKey_FullMethodName:   storage(&pb.RotateFileKeyRequest{}, served),
		pb.Bucket_Scrub_FullMethodName:       storage(&pb.ScrubStoreRequest{Store: "none"}, noStore),
		pb.Drive_DrainStore_FullMethodName:   storage(&pb.DrainStoreRequest{Store: "none", To: "other"}, noStore),
		pb.Drive_Garbage_FullMethodName:      storage(&pb.StoreGarbageRequest{Store: "none"}, noStore),
		pb.Drive_FreeGarbage_FullMethodName:  storage(&pb.FreeGarbageRequest{Store: "none"}, noStore),
		pb.Bucket_Place_FullMethodName: {
			request:   fixed(&pb.PlaceDatasetRequest{Path: data, Store: "none", Bucket: "sky"}),
			operation: "Admin", path: data, granted: noStore,
		},
		pb.Bucket_Unplace_FullMethodName:     unplaced("Admin", &pb.UnplaceDatasetRequest{Path: data}),
		pb.Bucket_Placements_FullMethodName:  {request: fixed(&pb.PlacementsRequest{})},
		pb.Bucket_Lend_FullMethodName:        unplaced("Read", &pb.LendRequest{Path: data}),
		pb.Bucket_SignObjects_FullMethodName: unplaced("Write", &pb.SignObjectsRequest{Path: data, Names: []string{"a"}, Method: "PUT"}),
		pb.Bucket_Objects_FullMethodName:     unplaced("Read", &pb.DatasetObjectsRequest{Path: data}),
		pb.Bucket_Lent_FullMethodName:        {request: fixed(&pb.LentRequest{Path: data}), operation: "View", path: data},
	}
}
