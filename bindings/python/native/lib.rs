//! The module `tidings._native`. It only converts between the values of Python and those of `tidings-bindings`.
//!
//! It runs no code that is written in Python, not even a constructor. In such code a daemon thread can be ended when
//! the interpreter exits, and that aborts the process if Rust is on the stack.

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyByteArray, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PyList, PyMapping, PyMemoryView};
use pyo3::types::{PySet, PyString, PyTuple};
use pyo3::{IntoPyObjectExt as _, intern};
use tidings_bindings::{self as common, Error, ErrorKind, Value};

#[pyclass(frozen, module = "tidings._native")]
struct Object(common::Object);

#[pyclass(frozen, module = "tidings._native")]
struct Task(common::Task);

#[pyclass(frozen, module = "tidings._native")]
struct Wakeups {
    wakeups: common::Wakeups,
    #[pyo3(get)]
    descriptor: i32,
}

#[pymethods]
impl Object {
    #[pyo3(signature = (method, *arguments))]
    fn call(&self, method: &str, arguments: &Bound<'_, PyTuple>) -> PyResult<Py<PyAny>> {
        let py = arguments.py();
        let arguments = arguments.iter().map(|one| from_python(&one, "an argument", 0)).collect::<PyResult<_>>()?;
        to_python(py, self.0.call(method, arguments).map_err(|error| raised(py, error))?)
    }
}

/// Both ways to run a task return a list with its result, which is empty while there is none.
#[pymethods]
impl Task {
    fn poll(&self, py: Python<'_>, wakeups: &Wakeups, number: u32) -> PyResult<Py<PyAny>> {
        listed(py, self.0.poll(&wakeups.wakeups, number))
    }

    fn wait(&self, py: Python<'_>, seconds: f64) -> PyResult<Py<PyAny>> {
        listed(py, py.detach(|| self.0.wait(seconds)))
    }

    fn cancel(&self) {
        self.0.cancel();
    }
}

#[pymethods]
impl Wakeups {
    #[new]
    fn new(py: Python<'_>) -> PyResult<Self> {
        let (wakeups, descriptor) = common::Wakeups::new().map_err(|error| raised(py, error))?;
        Ok(Self { wakeups, descriptor })
    }

    fn take(&self) -> Vec<u32> {
        self.wakeups.take()
    }
}

#[pyfunction]
fn root() -> Object {
    Object(common::root())
}

#[pyfunction]
fn after_fork() -> Vec<i32> {
    common::after_fork()
}

#[pymodule]
#[pyo3(name = "_native")]
fn native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<Object>()?;
    module.add_class::<Task>()?;
    module.add_class::<Wakeups>()?;
    module.add_function(wrap_pyfunction!(root, module)?)?;
    module.add_function(wrap_pyfunction!(after_fork, module)?)
}

fn listed(py: Python<'_>, result: Result<Option<Value>, Error>) -> PyResult<Py<PyAny>> {
    to_python(py, Value::List(result.map_err(|error| raised(py, error))?.into_iter().collect()))
}

fn raised(py: Python<'_>, error: Error) -> PyErr {
    let class =
        py.import("tidings._errors").and_then(|module| module.getattr("CLASSES")?.get_item(error.kind.as_str()));
    // Nothing can be imported while the interpreter ends.
    let made = class.and_then(|class| class.call1((&error.message,)));
    made.map_or_else(|_| PyRuntimeError::new_err(error.message), PyErr::from_value)
}

/// `name` is that of the value in an error.
fn from_python(value: &Bound<'_, PyAny>, name: &str, depth: usize) -> PyResult<Value> {
    let py = value.py();
    let is_list = || {
        value.is_instance_of::<PyList>()
            || value.is_instance_of::<PyTuple>()
            || value.is_instance_of::<PySet>()
            || value.is_instance_of::<PyFrozenSet>()
    };
    Ok(if value.is_none() {
        Value::Null
    } else if value.is_instance_of::<PyString>() {
        Value::Text(value.extract()?)
    } else if value.is_instance_of::<PyBool>() {
        Value::Bool(value.extract()?)
    } else if value.is_instance_of::<PyInt>() || value.is_instance_of::<PyFloat>() {
        Value::Number(value.extract()?)
    } else if let Ok(bytes) = value.cast::<PyBytes>() {
        Value::Bytes(bytes.as_bytes().to_vec().into())
    } else if value.is_instance_of::<PyByteArray>() || value.is_instance_of::<PyMemoryView>() {
        from_python(&py.get_type::<PyBytes>().call1((value,))?, name, depth)?
    } else if depth >= Value::DEPTH_MAX {
        return Err(raised(py, ErrorKind::Type.with("an argument is nested too deeply; give data as bytes or text")));
    } else if is_list() {
        Value::List(value.try_iter()?.map(|item| from_python(&item?, name, depth + 1)).collect::<PyResult<_>>()?)
    } else if let Ok(mapping) = value.cast::<PyMapping>() {
        let entry = |key: PyResult<Bound<'_, PyAny>>| {
            let key = key?;
            let name: String = key.extract()?;
            let value = from_python(&mapping.get_item(&key)?, &name, depth + 1)?;
            Ok((name, value))
        };
        Value::Map(mapping.try_iter()?.map(entry).collect::<PyResult<_>>()?)
    } else if let Ok(path) = value.call_method0(intern!(py, "__fspath__")) {
        from_python(&path, name, depth + 1)?
    } else {
        let text = format!("{name} has the type {}; give bytes, text or a number", value.get_type().name()?);
        return Err(raised(py, ErrorKind::Type.with(text)));
    })
}

fn to_python(py: Python<'_>, value: Value) -> PyResult<Py<PyAny>> {
    match value {
        Value::Null => Ok(py.None()),
        Value::Bool(is_true) => is_true.into_py_any(py),
        Value::Number(number) if number.fract() == 0.0 => (number as i64).into_py_any(py),
        Value::Number(number) => number.into_py_any(py),
        Value::Text(text) => text.into_py_any(py),
        Value::Bytes(bytes) => PyBytes::new(py, &bytes).into_py_any(py),
        Value::Span(span) => span.as_secs_f64().into_py_any(py),
        Value::List(items) => {
            items.into_iter().map(|item| to_python(py, item)).collect::<PyResult<Vec<_>>>()?.into_py_any(py)
        }
        Value::Map(entries) => dict_of(py, entries)?.into_py_any(py),
        Value::Record(class, fields) => {
            let class = py.import(intern!(py, "tidings._types"))?.getattr(class)?;
            let record = class.call_method1(intern!(py, "__new__"), (&class,))?;
            record.getattr(intern!(py, "__dict__"))?.call_method1(intern!(py, "update"), (dict_of(py, fields)?,))?;
            Ok(record.unbind())
        }
        Value::Object(object) => Object(object).into_py_any(py),
        Value::Task(task) => Task(task).into_py_any(py),
    }
}

fn dict_of(py: Python<'_>, entries: Vec<(impl AsRef<str>, Value)>) -> PyResult<Bound<'_, PyDict>> {
    let dict = PyDict::new(py);
    for (key, value) in entries {
        dict.set_item(key.as_ref(), to_python(py, value)?)?;
    }
    Ok(dict)
}
