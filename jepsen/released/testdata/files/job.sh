# job.sh NAME prints the id of the caller's job with that name.
acquired job list --name "$1" -o json | sed -n 's/.*"id": "\(.*\)".*/\1/p' | head -1
