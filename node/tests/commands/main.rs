//! Runs the program as operators and agents do: on files, and against clusters of real processes.

mod bad_input;
mod changes;
mod check;
mod config;
mod controllers;
mod delete;
mod demo;
mod documentation;
mod drills;
mod explain;
mod fencing;
mod full_disk;
mod guards;
mod harness;
mod linking;
mod members;
mod names;
mod nodes;
mod on_file;
mod pairs;
mod real_agents;
mod resources;
mod simulate;
mod users;
mod verify;
mod without_quorum;
