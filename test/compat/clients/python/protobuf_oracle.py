"""Answers with protoc and Python's descriptor pool. Reads a JSON list of cases and writes one result for each."""
import base64
import json
import os
import sys
import tempfile

import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc

PACKAGES = os.path.dirname(os.path.dirname(grpc_tools.__file__))
INCLUDES = [os.path.join(PACKAGES, "grpc_tools", "_proto"), PACKAGES]


def encode(message):
    return base64.b64encode(message.SerializeToString(deterministic=True)).decode()


def compile_text(text, references):
    """The descriptors of the text's imports and then its own, or None if protoc refuses it."""
    with tempfile.TemporaryDirectory() as directory:
        for file in references + [{"name": "default", "text": text}]:
            path = os.path.join(directory, file["name"])
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as output:
                output.write(file["text"])
        result = os.path.join(directory, "result")
        includes = ["-I" + each for each in [directory] + INCLUDES]
        if protoc.main(["protoc", *includes, "--include_imports", "--retain_options", "-o" + result, "default"]) != 0:
            return None
        with open(result, "rb") as source:
            return list(descriptor_pb2.FileDescriptorSet.FromString(source.read()).file)


def pool_of(files):
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return pool


def readable(file, pool):
    """The descriptor as JSON, with its custom options."""
    try:
        kind = pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto")
        file = message_factory.GetMessageClass(kind).FromString(file.SerializeToString())
    except KeyError:
        pass
    return without_empty_options(json_format.MessageToDict(file, descriptor_pool=pool))


def without_empty_options(value):
    if isinstance(value, list):
        return [without_empty_options(item) for item in value]
    if isinstance(value, dict):
        return {key: without_empty_options(item) for key, item in value.items() if (key, item) != ("options", {})}
    return value


def answer(case):
    files = compile_text(case["text"], case.get("references", []))
    if files is None:
        return None
    if "serialized" not in case:
        return {"files": {file.name: encode(file) for file in files}}
    own = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(case["serialized"]))
    pool = pool_of(files[:-1] + [own])
    printed = compile_text(case["canonical"], case.get("references", []))
    result = {
        "files": {file.name: encode(file) for file in files},
        "ofText": readable(files[-1], pool),
        "ofCanonical": printed and readable(printed[-1], pool),
        "ofSerialized": readable(own, pool),
        "acceptsNormalized": compile_text(case["normalized"], case.get("references", [])) is not None,
        "records": [],
    }
    for record in case.get("records", []):
        kind = message_factory.GetMessageClass(pool.FindMessageTypeByName(case["message"]))
        message = kind.FromString(base64.b64decode(record["payload"]))
        result["records"].append({
            "payload": encode(message),
            "json": json_format.MessageToJson(message, descriptor_pool=pool),
            "payloadOfJson": encode(json_format.Parse(record["json"], kind(), descriptor_pool=pool)),
        })
    return result


json.dump([answer(case) for case in json.load(sys.stdin)], sys.stdout)
